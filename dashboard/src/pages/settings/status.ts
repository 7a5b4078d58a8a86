/** Status line of the Settings page: the signed-in key and when it expires. */

import type { Key } from "@wcdn/client";
import { minimalScopes } from "@/api/scopes";
import { formatInlineName } from "@/format/escape";
import { formatDuration } from "@/format/times";
import type { Tone } from "@/ui/badge";
import { words } from "./words";

/** How long before expiry or rotation the status line mentions it, in milliseconds. */
const EXPIRY_WARNING_MS = 14 * 86_400_000;

const { statusText } = words;

export function settingsStatus(key: Key, now = Date.now()) {
  const name = formatInlineName(key.name);
  const summary = key.scopes.includes("*")
    ? statusText.fullAccess(name)
    : statusText.scopedAccess(name, minimalScopes(key.scopes).length);
  const expiresInMs = Date.parse(key.expiresAt ?? "") - now;
  const rotationDueInMs = Date.parse(key.rotateAt ?? "") - now;
  const withDetail = (tone: Tone, detail?: string) => ({ tone, summary, detail });
  if (expiresInMs < EXPIRY_WARNING_MS)
    return withDetail("warn", statusText.expires(formatDuration(expiresInMs)));
  if (rotationDueInMs <= 0)
    return withDetail("warn", statusText.rotationOverdue(formatDuration(-rotationDueInMs)));
  if (rotationDueInMs < EXPIRY_WARNING_MS)
    return withDetail("ok", statusText.rotate(formatDuration(rotationDueInMs)));
  return withDetail("ok");
}
