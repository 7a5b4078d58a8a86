/** Formats timestamps and durations, in UTC or the user's time zone. */

import { create } from "zustand";
import { groupDigits } from "./numbers";

const STORAGE_KEY = "wcdn-zone";

/** Store for the time zone in which times are displayed. */
export const useTimeZone = create<{ zone: "utc" | "local" }>(() => ({
  zone: localStorage.getItem(STORAGE_KEY) === "local" ? "local" : "utc",
}));

export function setTimeZone(zone: "utc" | "local"): void {
  localStorage.setItem(STORAGE_KEY, zone);
  useTimeZone.setState({ zone });
}

/** Returns the time zone's short name, such as "UTC" or "GMT+2". */
export function zoneName(zone = useTimeZone.getState().zone): string {
  if (zone === "utc") return "UTC";
  const parts = new Intl.DateTimeFormat("en", { timeZoneName: "short" }).formatToParts();
  return parts.find(({ type }) => type === "timeZoneName")?.value ?? "";
}

/** Appends the time zone, for times in running text: "03:04 UTC". */
export function appendTimeZone(time: string): string {
  return `${time} ${zoneName()}`;
}

const MONTH_NAMES = "Jan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec".split(" ");

/** Formats a time as ISO 8601 in the display time zone. Avoids `Intl`, which is slow to load on phones. */
function toDisplayIso(date: Date): string {
  const isUtc = useTimeZone.getState().zone === "utc";
  return new Date(date.getTime() - (isUtc ? 0 : date.getTimezoneOffset() * 60_000)).toISOString();
}

/** Formats the time of day: "03:04" or "03:04:12". */
export function formatTimeOfDay(date: Date, { seconds = false } = {}): string {
  return toDisplayIso(date).slice(11, seconds ? 19 : 16);
}

/** Formats a date as "21 Dec", adding the year unless it is the current one. */
export function formatDate(date: Date, now = new Date()): string {
  const [year, month, day] = toDisplayIso(date).slice(0, 10).split("-").map(Number);
  const dayAndMonth = `${day} ${MONTH_NAMES[(month ?? 1) - 1]}`;
  return date.getUTCFullYear() === now.getUTCFullYear() ? dayAndMonth : `${dayAndMonth} ${year}`;
}

/** Formats a timestamp: "03:04:12" for today, otherwise "21 Dec 03:04". */
export function formatTimestamp(date: Date, now = new Date()): string {
  if (formatDate(date, now) === formatDate(now, now))
    return formatTimeOfDay(date, { seconds: true });
  return `${formatDate(date, now)} ${formatTimeOfDay(date)}`;
}

const DURATION_UNITS: readonly (readonly [seconds: number, name: string])[] = [
  [86_400, "day"],
  [3_600, "hour"],
  [60, "minute"],
  [1, "second"],
];

/** Formats a duration in its largest unit: "8 minutes", "83 days". */
export function formatDuration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  const [size, name] = DURATION_UNITS.find(([size]) => seconds >= size) ?? [1, "second"];
  const count = Math.floor(seconds / size);
  return `${groupDigits(count)} ${name}${count === 1 ? "" : "s"}`;
}

/** Formats a time relative to now: "8 minutes ago", "in 83 days", "now". */
export function formatRelative(date: Date, now = new Date()): string {
  const ms = date.getTime() - now.getTime();
  if (Math.abs(ms) < 1_000) return "now";
  return ms > 0 ? `in ${formatDuration(ms)}` : `${formatDuration(-ms)} ago`;
}
