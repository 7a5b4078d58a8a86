/** Formats the change in a metric, and extracts its time series. */

import type { Figures, Traffic } from "@wcdn/client";
import { formatQuantity, type Quantity } from "@/format/numbers";

const signPrefix = (value: number) => (value < 0 ? "−" : "+");

/**
 * Formats a change as "−0.9 pt", "+7 %" or "+6 ms". Returns undefined if there is no baseline or the change is
 * negligible.
 */
export function formatMetricDelta(
  current: number | null,
  before: number | null,
  kind: "points" | "relative" | "absolute",
  format: (value: number) => Quantity,
): string | undefined {
  if (current === null || before === null) return undefined;
  const delta = current - before;
  if (kind === "points") {
    const formatted = formatQuantity(format(Math.abs(delta)));
    return /[1-9]/.test(formatted)
      ? `${signPrefix(delta)}${formatted.replace("%", "pt")}`
      : undefined;
  }
  if (before === 0) return undefined;
  const percentChange = Math.round((Math.abs(delta) / before) * 100);
  if (percentChange === 0) return undefined;
  return `${signPrefix(delta)}${kind === "relative" ? `${percentChange} %` : formatQuantity(format(Math.abs(delta)))}`;
}

/** Returns a metric's time series, omitting trailing points that some edges have not reported yet, unless `keepPartial` is set. */
export function metricTimeSeries(
  traffic: Traffic | undefined,
  getValue: (figures: Figures) => number | null,
  keepPartial = false,
): (number | null)[] {
  const until =
    !keepPartial && traffic?.completeUntil
      ? Date.parse(traffic.completeUntil)
      : Number.POSITIVE_INFINITY;
  const completePoints = traffic?.points.filter(
    ({ at }) => !at || Date.parse(at) + traffic.stepS * 1_000 <= until,
  );
  return (completePoints ?? []).map(({ figures }) => getValue(figures));
}
