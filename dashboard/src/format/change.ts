/** Formats the change in a metric, and extracts its time series. */

import type { Figures, Traffic } from "@wcdn/client";
import { formatQuantity, type Quantity } from "@/format/numbers";

const sign = (value: number) => (value < 0 ? "−" : "+");

/**
 * Formats a change as "−0.9 pt", "+7 %" or "+6 ms". Returns undefined if there is no baseline or the change is
 * negligible.
 */
export function formatChange(
  now: number | null,
  before: number | null,
  kind: "points" | "share" | "figure",
  format: (value: number) => Quantity,
): string | undefined {
  if (now === null || before === null) return undefined;
  const by = now - before;
  if (kind === "points") {
    const told = formatQuantity(format(Math.abs(by)));
    return /[1-9]/.test(told) ? `${sign(by)}${told.replace("%", "pt")}` : undefined;
  }
  if (before === 0) return undefined;
  const share = Math.round((Math.abs(by) / before) * 100);
  if (share === 0) return undefined;
  return `${sign(by)}${kind === "share" ? `${share} %` : formatQuantity(format(Math.abs(by)))}`;
}

/** Returns a metric's time series, omitting trailing points that some edges have not reported yet. */
export function timeSeries(
  traffic: Traffic | undefined,
  of: (figures: Figures) => number | null,
): (number | null)[] {
  const until = traffic?.completeUntil
    ? Date.parse(traffic.completeUntil)
    : Number.POSITIVE_INFINITY;
  const told = traffic?.points.filter(
    ({ at }) => !at || Date.parse(at) + traffic.stepS * 1_000 <= until,
  );
  return (told ?? []).map(({ figures }) => of(figures));
}
