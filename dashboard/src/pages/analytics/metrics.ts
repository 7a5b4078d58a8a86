/** Metrics that can be charted, with their formats and degradation thresholds. */

import type { Figures } from "@wcdn/client";
import { bitrate, count, micros, percent, type Quantity, rate } from "@/format/numbers";
import { errorRate, hitRate, p95 } from "@/format/traffic";

export interface Metric {
  of: (figures: Figures, seconds: number) => number | null;
  format: (value: number) => Quantity;
  /** Format of a change: percentage points, relative percentage, or the metric's own unit. */
  kind: "points" | "share" | "figure";
  isWorse?: (now: number, before: number) => boolean;
}

export const METRICS = {
  requests: { of: ({ requests }, seconds) => requests / seconds, format: rate, kind: "share" },
  bytes: { of: ({ bytes }, seconds) => (bytes * 8) / seconds, format: bitrate, kind: "share" },
  hits: {
    of: hitRate,
    format: percent,
    kind: "points",
    isWorse: (now, before) => now < before - 0.005,
  },
  p95: { of: p95, format: micros, kind: "figure", isWorse: (now, before) => now > before * 1.2 },
  errors: {
    of: errorRate,
    format: percent,
    kind: "points",
    isWorse: (now, before) => now > before * 1.5 && now > 0.001,
  },
  viewers: { of: ({ viewers }) => viewers || null, format: count, kind: "share" },
} as const satisfies Record<string, Metric>;

export type MetricName = keyof typeof METRICS;

export const METRIC_NAMES = Object.keys(METRICS) as MetricName[];

/** Parses the metric name from the URL. Defaults to requests. */
export const parseMetricName = (name: string | undefined): MetricName =>
  METRIC_NAMES.find((it) => it === name) ?? "requests";
