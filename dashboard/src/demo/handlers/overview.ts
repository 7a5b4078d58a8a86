/** Mock caller, network status, traffic and event streams. */

import type { HealthReport, LiveTraffic, Traffic } from "@wcdn/client";
import { type MockHandlers, type MockStreams, sleep } from "../control-plane";
import { mockCaller } from "../fixtures";
import {
  MINUTE_MS,
  type MockRegion,
  mockTrafficMetrics,
  NODES,
  NOW,
  REGIONS,
  sumMetrics,
} from "../scenario";

const EVENT_LOG_HEAD = "1795733607446:8851";

const FUNDED_UNTIL = new Date(NOW + 300 * 1_440 * MINUTE_MS).toISOString();

const okAnswer = (summary: string) => ({ state: "ok", summary, details: [] });

const HEALTH: HealthReport = {
  state: "warning",
  summary: "Serving with warnings, funded, backed up, no job failing",
  serving: {
    state: "warning",
    summary:
      "Edge asia-pacific-3 has been unreachable for 8 min, and may still serve purged content.",
    details: ["1 of 9 aggregators is unhealthy or ejected.", "13 edges in 4 regions are serving."],
  },
  funding: okAnswer(`Renewals are funded until ${FUNDED_UNTIL.slice(0, 10)}.`),
  backups: okAnswer("Backups are current: catalog 12 s old; snapshot 24 min old."),
  jobs: okAnswer("None of 38 background jobs is failing."),
  fundedUntil: FUNDED_UNTIL,
};

export const handlers: MockHandlers = {
  getCaller: () => mockCaller(),
  getStatus: () => ({
    version: "0.1.0",
    head: EVENT_LOG_HEAD,
    floorSeq: 1,
    nodesLive: 13,
    checksByProof: 1_204_811,
    checksById: 5_120,
    jobs: [],
    health: HEALTH,
    backups: {
      state: "ok",
      summary: "catalog 12 s old; snapshot 24 min old",
      catalogAt: new Date(NOW - 12_000).toISOString(),
      snapshotAt: new Date(NOW - 24 * MINUTE_MS).toISOString(),
    },
    committee: { epoch: 29, nodes: 103, leftOut: 2, ageMs: 41_000, problem: "" },
  }),
  getTraffic: ({ from, until, region, node }) => {
    const regions = node
      ? regionScaledToNode(node)
      : REGIONS.filter(({ name }) => !region || name === region);
    return mockTraffic(Date.parse(from ?? ""), Date.parse(until ?? ""), regions);
  },
};

/** Returns the node's region, scaled down to one node's share of the traffic. */
function regionScaledToNode(node: string): MockRegion[] {
  const region = NODES.find((candidate) => candidate.node === node)?.region;
  const found = REGIONS.filter(({ name }) => name === region);
  return found.map((region) => ({ ...region, rate: region.rate / region.nodes }));
}

function mockTraffic(from: number, until: number, regions: readonly MockRegion[]): Traffic {
  const length = until - from;
  const stepS = length <= 360 * MINUTE_MS ? 60 : length <= 10_080 * MINUTE_MS ? 3_600 : 86_400;
  const points = (begin: number) =>
    Array.from({ length: Math.floor(length / (stepS * 1_000)) }, (_, index) => {
      const at = begin + index * stepS * 1_000;
      return {
        at: new Date(at).toISOString(),
        figures: sumMetrics(regions.map((region) => mockTrafficMetrics(region, at, stepS))),
      };
    });
  const now = points(from);
  return {
    points: now,
    stepS,
    total: sumTrafficPoints(now),
    before: sumTrafficPoints(points(from - length)),
    completeUntil: new Date(Math.min(until, NOW)).toISOString(),
  };
}

/** Totals a time series. Unique viewers and latency percentiles cannot be summed. */
function sumTrafficPoints(points: Traffic["points"]) {
  const all = points.map((point) => point.figures);
  const mean = (values: number[]) =>
    Math.round(values.reduce((a, b) => a + b, 0) / Math.max(1, values.length));
  return {
    ...sumMetrics(all),
    viewers: Math.max(0, ...all.map((figures) => figures.viewers)),
    p50Us: mean(all.map((figures) => figures.p50Us)),
    p95Us: mean(all.map((figures) => figures.p95Us)),
    p99Us: mean(all.map((figures) => figures.p99Us)),
  };
}

export const streams: MockStreams = {
  async *liveEvents(signal) {
    yield {
      event: "begin",
      id: EVENT_LOG_HEAD,
      data: { kind: "begin", all: false, ids: [], position: EVENT_LOG_HEAD },
    };
    while (!signal.aborted) await sleep(3_600_000, signal);
  },
  async *watchTraffic(signal) {
    while (!signal.aborted) {
      yield { event: "second", data: mockLiveTrafficSample(Date.now()) };
      await sleep(1_000, signal);
    }
  },
};

function mockLiveTrafficSample(at: number): LiveTraffic {
  const nodes = REGIONS.flatMap((region) => {
    const own = NODES.filter((node) => node.region === region.name && node.state === "live");
    return own.map(({ node }) => ({
      node,
      region: region.name,
      figures: mockTrafficMetrics({ ...region, rate: region.rate / own.length }, at, 1),
      load: {
        cpu: 310,
        memoryBytes: 6.1e9,
        memoryLimitBytes: 1.6e10,
        diskBytes: 4e11,
        diskFreeBytes: 3.1e11,
        cacheBytes: 5.2e9,
        cacheLimitBytes: 8e9,
        connections: 2_140,
        uptimeS: 912_000,
      },
    }));
  });
  return {
    at: new Date(at).toISOString(),
    total: sumMetrics(nodes.map((item) => item.figures)),
    nodes,
  };
}
