/** Metrics that can be charted, with their formats and degradation thresholds. */

import type { Figures } from "@wcdn/client";
import { bitrate, count, micros, percent, type Quantity, rate } from "@/format/numbers";
import { errorRate, hitRate, p95 } from "@/format/traffic";

export interface Metric {
  getValue: (figures: Figures, seconds: number) => number | null;
  format: (value: number) => Quantity;
  /** Format of a change: percentage points, relative percentage, or the metric's own unit. */
  kind: "points" | "relative" | "absolute";
  isDegraded?: (now: number, before: number) => boolean;
}

export const METRICS = {
  requests: {
    getValue: ({ requests }, seconds) => requests / seconds,
    format: rate,
    kind: "relative",
  },
  bytes: {
    getValue: ({ bytes }, seconds) => (bytes * 8) / seconds,
    format: bitrate,
    kind: "relative",
  },
  hits: {
    getValue: hitRate,
    format: percent,
    kind: "points",
    isDegraded: (now, before) => now < before - 0.005,
  },
  p95: {
    getValue: p95,
    format: micros,
    kind: "absolute",
    isDegraded: (now, before) => now > before * 1.2,
  },
  errors: {
    getValue: errorRate,
    format: percent,
    kind: "points",
    isDegraded: (now, before) => now > before * 1.5 && now > 0.001,
  },
  viewers: { getValue: ({ viewers }) => viewers || null, format: count, kind: "relative" },
} as const satisfies Record<string, Metric>;

export type MetricName = keyof typeof METRICS;

export const METRIC_NAMES = Object.keys(METRICS) as MetricName[];

/** Parses the metric name from the URL. Defaults to requests. */
export const parseMetricName = (name: string | undefined): MetricName =>
  METRIC_NAMES.find((value) => value === name) ?? "requests";
