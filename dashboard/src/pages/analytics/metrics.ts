/** Metrics that can be charted, with their formats and degradation thresholds. */

import type { Figures } from "@wcdn/client";
import {
  bitrateQuantity,
  byteQuantity,
  countQuantity,
  microsQuantity,
  percentQuantity,
  type Quantity,
  rateQuantity,
} from "@/format/numbers";
import { errorRate, hitRate, p95LatencyUs } from "@/format/traffic";

export interface MetricDefinition {
  getValue: (figures: Figures, seconds: number) => number | null;
  format: (value: number) => Quantity;
  /** Format of a change: percentage points, relative percentage, or the metric's own unit. */
  kind: "points" | "relative" | "absolute";
  isDegraded?: (now: number, before: number) => boolean;
}

export const METRICS = {
  requests: {
    getValue: ({ requests }, seconds) => requests / seconds,
    format: rateQuantity,
    kind: "relative",
  },
  bytes: {
    getValue: ({ bytes }, seconds) => (bytes * 8) / seconds,
    format: bitrateQuantity,
    kind: "relative",
  },
  hits: {
    getValue: hitRate,
    format: percentQuantity,
    kind: "points",
    isDegraded: (now, before) => now < before - 0.005,
  },
  p95: {
    getValue: p95LatencyUs,
    format: microsQuantity,
    kind: "absolute",
    isDegraded: (now, before) => now > before * 1.2,
  },
  errors: {
    getValue: errorRate,
    format: percentQuantity,
    kind: "points",
    isDegraded: (now, before) => now > before * 1.5 && now > 0.001,
  },
  viewers: { getValue: ({ viewers }) => viewers || null, format: countQuantity, kind: "relative" },
} as const satisfies Record<string, MetricDefinition>;

export type MetricName = keyof typeof METRICS;

/** The metrics for a whole time range. Requests and bytes are totals, because an average looks like the current rate. */
export const RANGE_METRICS: Record<MetricName, MetricDefinition> = {
  ...METRICS,
  requests: { getValue: ({ requests }) => requests, format: countQuantity, kind: "relative" },
  bytes: { getValue: ({ bytes }) => bytes, format: byteQuantity, kind: "relative" },
};

export const METRIC_NAMES = Object.keys(METRICS) as MetricName[];

/** Returns the metrics that are recorded. The API reports the others as zero in hourly data. */
export const availableMetrics = (isHourly: boolean): MetricName[] =>
  isHourly ? ["requests", "bytes"] : METRIC_NAMES;

/** Parses the metric name from the URL. Defaults to requests. */
export const parseMetricName = (name: string | undefined): MetricName =>
  METRIC_NAMES.find((value) => value === name) ?? "requests";
