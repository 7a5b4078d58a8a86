/** Status line of the Settings page: the signed-in key and when it expires. */

import type { Key } from "@wcdn/client";
import { inlineName } from "@/format/escape";
import { formatDuration } from "@/format/times";
import { minimalScopes } from "@/pages/keys/scopes";
import type { Tone } from "@/ui/badge";
import { words } from "./words";

/** How long before expiry or rotation the status line mentions it, in milliseconds. */
const EXPIRY_WARNING_MS = 14 * 86_400_000;

const { say } = words;

export function settingsStatus(key: Key, now = Date.now()) {
  const name = inlineName(key.name);
  const sentence = key.scopes.includes("*")
    ? say.all(name)
    : say.some(name, minimalScopes(key.scopes).length);
  const ends = Date.parse(key.expiresAt ?? "") - now;
  const due = Date.parse(key.rotateAt ?? "") - now;
  const said = (tone: Tone, detail?: string) => ({ tone, sentence, detail });
  if (ends < EXPIRY_WARNING_MS) return said("warn", say.ends(formatDuration(ends)));
  if (due <= 0) return said("warn", say.late(formatDuration(-due)));
  if (due < EXPIRY_WARNING_MS) return said("ok", say.rotate(formatDuration(due)));
  return said("ok");
}
