/** Ratios, rates and latencies derived from the edges' traffic counters. */

import type { Figures } from "@wcdn/client";
import { microsQuantity, percentQuantity, type Quantity, rateQuantity } from "./numbers";

/** Returns the number of cache hits in all tiers. */
export function cacheHits({ memoryHits, diskHits, redisHits }: Figures): number {
  // Control planes of the previous version omit `diskHits`, and respond during a rolling upgrade.
  return memoryHits + (diskHits ?? 0) + redisHits;
}

/** Returns the fraction of cache lookups that hit, or null if there were none. */
export function hitRate(figures: Figures): number | null {
  const lookups = cacheHits(figures) + figures.misses;
  return lookups > 0 ? cacheHits(figures) / lookups : null;
}

/** Returns the fraction of requests that got a 5xx response or whose transfer failed. */
export function errorRate({ serverErrors, failedTransfers, requests }: Figures): number | null {
  // Control planes of the previous version omit `failedTransfers`.
  const failures = serverErrors + (failedTransfers ?? 0);
  // A transfer can fail in a later period than the one that counted its request.
  return requests > 0 ? Math.min(failures / requests, 1) : null;
}

export function p95LatencyUs({ p95Us, requests }: Figures): number | null {
  return requests > 0 ? p95Us : null;
}

/** A metric that can be charted, and its test for degradation. */
export interface TrafficMetric {
  getValue: (figures: Figures, seconds: number) => number | null;
  format: (value: number) => Quantity;
  /** Returns whether a value is far enough from the baseline to need attention. */
  isDegraded?: (value: number, baseline: number) => boolean;
}

export const TRAFFIC_METRICS = {
  hits: {
    getValue: hitRate,
    format: percentQuantity,
    isDegraded: (value, baseline) => value < baseline - 0.02,
  },
  p95: {
    getValue: p95LatencyUs,
    format: microsQuantity,
    isDegraded: (value, baseline) => value > baseline * 1.5 && value > baseline + 5_000,
  },
  errors: {
    getValue: errorRate,
    format: percentQuantity,
    isDegraded: (value, baseline) => value > baseline * 2 + 0.0005,
  },
  requests: { getValue: ({ requests }, seconds) => requests / seconds, format: rateQuantity },
} as const satisfies Record<string, TrafficMetric>;

export type MetricName = keyof typeof TRAFFIC_METRICS;

/** Returns the index at which an ongoing degradation began, or undefined if the series ends healthy. */
export function degradationStartIndex(
  values: readonly (number | null)[],
  baseline: number | null,
  { isDegraded }: TrafficMetric,
): number | undefined {
  if (baseline === null || !isDegraded) return undefined;
  const isBad = (value: number | null | undefined) => value != null && isDegraded(value, baseline);
  const last = values.findLastIndex((value) => value !== null);
  if (!isBad(values[last])) return undefined;
  let from = last;
  while (from > 0 && (values[from - 1] === null || isBad(values[from - 1]))) from -= 1;
  return from;
}
