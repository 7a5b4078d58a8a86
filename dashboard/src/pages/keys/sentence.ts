/** The sentence of the page of keys: how many are good, and which one waits for somebody. */

import type { Key } from "@wcdn/client";
import { span } from "@/format/times";
import { named } from "@/format/visible";
import type { Said } from "@/ui/page-header";
import { words } from "./words";

const DAY = 86_400_000;

/** So long before its end somebody should know. */
const SOON = 14 * DAY;

/** A key that nobody used for so long may be one that nobody needs. */
const IDLE = 90 * DAY;

export function isOver({ revokedAt, expiresAt }: Key, now = Date.now()): boolean {
  return Boolean(revokedAt) || (Boolean(expiresAt) && Date.parse(expiresAt ?? "") <= now);
}

export function isOverdue(key: Key, now = Date.now()): boolean {
  return !isOver(key, now) && Boolean(key.rotateAt) && Date.parse(key.rotateAt ?? "") <= now;
}

export function endsSoon(key: Key, now = Date.now()): boolean {
  if (isOver(key, now) || !key.expiresAt) return false;
  return Date.parse(key.expiresAt) - now < SOON;
}

function isIdle(key: Key, now: number): boolean {
  const since = key.usedAt ?? key.createdAt;
  return Boolean(since) && now - Date.parse(since ?? "") > IDLE;
}

const { say } = words;

export function keysSaid(keys: readonly Key[], now = Date.now()): Said {
  const good = keys.filter((key) => !isOver(key, now));
  if (good.length === 0) return { tone: "warn", sentence: say.none };
  const ending = endingSaid(good, now);
  const overdue = overdueSaid(good, now);
  const idle = good.filter((key) => isIdle(key, now)).length;
  const detail = [ending && say.endingDetail, idle > 0 && say.unused(idle)]
    .filter(Boolean)
    .join(" ");
  return {
    tone: ending || overdue ? "warn" : "ok",
    sentence: [say.good(good.length), ending, overdue].filter(Boolean).join(", "),
    ...(detail && { detail }),
  };
}

function endingSaid(good: readonly Key[], now: number): string | undefined {
  const [first, ...others] = good.filter((key) => endsSoon(key, now));
  if (!first) return undefined;
  if (others.length > 0) return say.someEnding(others.length + 1);
  return say.ending(named(first.name), span(Date.parse(first.expiresAt ?? "") - now));
}

function overdueSaid(good: readonly Key[], now: number): string | undefined {
  const [first, ...others] = good.filter((key) => isOverdue(key, now));
  if (!first) return undefined;
  if (others.length > 0) return say.someOverdue(others.length + 1);
  return say.overdue(named(first.name), span(now - Date.parse(first.rotateAt ?? "")));
}
