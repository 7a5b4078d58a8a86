/** Status line of the API keys page: the number of active keys, and any that need attention. */

import type { Key } from "@wcdn/client";
import { formatInlineName } from "@/format/escape";
import { formatDuration } from "@/format/times";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

const DAY_MS = 86_400_000;

/** How long before a key expires the page starts to warn, in milliseconds. */
const EXPIRY_WARNING_MS = 14 * DAY_MS;

/** Time without use after which a key is reported as possibly unneeded, in milliseconds. */
const IDLE_THRESHOLD_MS = 90 * DAY_MS;

export function isRevokedOrExpired({ revokedAt, expiresAt }: Key, now = Date.now()): boolean {
  return Boolean(revokedAt) || (Boolean(expiresAt) && Date.parse(expiresAt ?? "") <= now);
}

export function isRotationOverdue(key: Key, now = Date.now()): boolean {
  return (
    !isRevokedOrExpired(key, now) && Boolean(key.rotateAt) && Date.parse(key.rotateAt ?? "") <= now
  );
}

export function expiresSoon(key: Key, now = Date.now()): boolean {
  if (isRevokedOrExpired(key, now) || !key.expiresAt) return false;
  return Date.parse(key.expiresAt) - now < EXPIRY_WARNING_MS;
}

function isIdle(key: Key, now: number): boolean {
  const since = key.usedAt ?? key.createdAt;
  return Boolean(since) && now - Date.parse(since ?? "") > IDLE_THRESHOLD_MS;
}

const { statusText } = words;

export function keysStatus(keys: readonly Key[], now = Date.now()): PageStatus {
  const active = keys.filter((key) => !isRevokedOrExpired(key, now));
  if (active.length === 0) return { tone: "warn", summary: statusText.none };
  const expiring = describeExpiringKeys(active, now);
  const overdue = describeOverdueRotations(active, now);
  const idle = active.filter((key) => isIdle(key, now)).length;
  const detail = [expiring && statusText.expiringDetail, idle > 0 && statusText.unused(idle)]
    .filter(Boolean)
    .join(" ");
  return {
    tone: expiring || overdue ? "warn" : "ok",
    summary: [statusText.active(active.length), expiring, overdue].filter(Boolean).join(", "),
    ...(detail && { detail }),
  };
}

function describeExpiringKeys(active: readonly Key[], now: number): string | undefined {
  const [first, ...others] = active.filter((key) => expiresSoon(key, now));
  if (!first) return undefined;
  if (others.length > 0) return statusText.someExpiring(others.length + 1);
  return statusText.expiring(
    formatInlineName(first.name),
    formatDuration(Date.parse(first.expiresAt ?? "") - now),
  );
}

function describeOverdueRotations(active: readonly Key[], now: number): string | undefined {
  const [first, ...others] = active.filter((key) => isRotationOverdue(key, now));
  if (!first) return undefined;
  if (others.length > 0) return statusText.someOverdue(others.length + 1);
  return statusText.overdue(
    formatInlineName(first.name),
    formatDuration(now - Date.parse(first.rotateAt ?? "")),
  );
}
