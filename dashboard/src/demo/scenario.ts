/** The deterministic demo scenario: an unreachable node in asia-pacific, and an origin that returned corrupt data. */

import type { Figures, Node } from "@wcdn/client";

export const MINUTE_MS = 60_000;
/** Start time of the demo. All mock timestamps are relative to it. */
export const NOW = Date.now();
export const ORIGIN_EJECTED_AT = NOW - 14 * MINUTE_MS;
export const NODE_LOST_AT = NOW - 8 * MINUTE_MS;

export const isoTimeAgo = (ms: number) => new Date(NOW - ms).toISOString();

export interface MockRegion {
  name: string;
  nodes: number;
  /** Requests per second. */
  rate: number;
  hitRate: number;
  p95Us: number;
}

export const REGIONS: readonly MockRegion[] = [
  { name: "eu-west", nodes: 4, rate: 7_310, hitRate: 0.961, p95Us: 22_000 },
  { name: "us-west", nodes: 4, rate: 5_920, hitRate: 0.956, p95Us: 26_000 },
  { name: "asia-pacific", nodes: 4, rate: 3_870, hitRate: 0.955, p95Us: 41_000 },
  { name: "sa-east", nodes: 2, rate: 1_300, hitRate: 0.955, p95Us: 38_000 },
];

export const NODES: readonly Node[] = REGIONS.flatMap(({ name, nodes }) =>
  Array.from({ length: nodes }, (_, index) => {
    const node = `${name}-${index + 1}`;
    const isUnreachable = node === "asia-pacific-3";
    return {
      node,
      region: name,
      state: isUnreachable ? "lost" : "live",
      cordoned: false,
      hasSession: !isUnreachable,
      strict: false,
      version: "0.1.0",
      edgeUrl: `https://${node}.cdn.example.com`,
      applied: isUnreachable ? "1795733607446:8842" : "1795733607446:8851",
      confirmedAgoMs: isUnreachable ? NOW - NODE_LOST_AT : 400 + index * 90,
      diskCache: isUnreachable
        ? null
        : { state: "ready", capacityBytes: 2e12, usedBytes: 1.4e12 + index * 1e11 },
    };
  }),
);

/** Returns deterministic noise between −1 and 1. */
export function seededNoise(...values: number[]): number {
  const seed = values.reduce((sum, item, at) => sum + item * (12.9898 + at * 65.233), 0);
  return Math.sin(seed) * 0.6 + Math.sin(seed * 2.3 + 1) * 0.4;
}

/** Generates a region's traffic metrics for the `seconds` that start at `at`. */
export function mockTrafficMetrics(
  { name, ...region }: MockRegion,
  at: number,
  seconds: number,
): Figures {
  const wave = seededNoise(at / (20 * MINUTE_MS), region.rate);
  const isDegraded = name === "asia-pacific" && at > ORIGIN_EJECTED_AT;
  const requests = Math.round(
    region.rate * seconds * (1 + 0.06 * wave + 0.02 * seededNoise(at / MINUTE_MS)),
  );
  const hits = Math.round(requests * (region.hitRate + 0.004 * wave - (isDegraded ? 0.046 : 0)));
  const memoryHits = Math.round(hits * 0.8);
  const diskHits = Math.round(hits * 0.157);
  const bytes = requests * 85_000;
  return {
    requests,
    memoryHits,
    diskHits,
    redisHits: hits - memoryHits - diskHits,
    misses: requests - hits,
    redirects: 0,
    clientErrors: Math.round(requests * 0.004),
    serverErrors: Math.round(requests * (isDegraded ? 0.0014 : 0.0001)),
    failedTransfers: 0,
    bytes,
    originBytes: Math.round((bytes * (requests - hits)) / requests),
    p50Us: Math.round(region.p95Us / 9),
    p95Us: Math.round(region.p95Us * (1 + 0.08 * wave) * (isDegraded ? 1.7 : 1)),
    p99Us: Math.round(region.p95Us * 2.4),
    uploads: Math.round(seconds / 40),
    uploadBytes: seconds * 220_000,
    apiCalls: Math.round(seconds / 3),
    viewers: Math.round(region.rate * 31),
  };
}

/** Sums traffic metrics. Latency percentiles take the maximum. */
export function sumMetrics(items: readonly Figures[]): Figures {
  const slowest = new Set(["p50Us", "p95Us", "p99Us"]);
  const total = {
    ...mockTrafficMetrics({ name: "", nodes: 0, rate: 0, hitRate: 0, p95Us: 0 }, 0, 0),
  };
  for (const name of Object.keys(total) as (keyof Figures)[]) {
    const values = items.map((figures) => figures[name]);
    total[name] = slowest.has(name) ? Math.max(0, ...values) : values.reduce((a, b) => a + b, 0);
  }
  return total;
}
