/** Mock origins: one of nine returned corrupt data, one is degraded, and one publisher has an empty wallet. */

import type { Cell, Origin, OriginHealth, Probe } from "@wcdn/client";
import type { MockHandlers } from "../control-plane";
import { createMockState } from "../mock-state";
import { isoTimeAgo, MINUTE_MS, NOW, ORIGIN_EJECTED_AT } from "../scenario";

const ORIGIN_NAMES = [
  "baltic",
  "sierra",
  "fjord",
  "delta",
  "mesa",
  "lagoon",
  "tundra",
  "prairie",
  "atoll",
];
const CORRUPT_DATA_REASON = "returned data that does not match the blob ID";
/** An origin's operator controls its error messages, so every page must render them as plain text. */
const XSS_TEST_ERROR_MESSAGE = `returned HTTP 500: "><script>alert('wcdn')</script> \u202etxt.exe ${"and-so-on-".repeat(30)}`;

const mockOriginPoolStore = createMockState(() => ({
  revision: 12,
  origins: ORIGIN_NAMES.map(
    (name): Origin => ({
      name,
      url: `https://agg.${name}.example`,
      operator: name === "lagoon" ? `<b>Lagoon</b> & "Sons"` : `${name} labs`,
      ...(name === "baltic" && { ejected: true, automatic: true, reason: CORRUPT_DATA_REASON }),
    }),
  ),
  publishers: ["harbour", "quay"].map(
    (name): Origin => ({ name, url: `https://publish.${name}.example` }),
  ),
}));

export const handlers: MockHandlers = {
  getOrigins: () => mockOriginPoolStore.value,
  setOrigins: ({ body }) => {
    const { origins, publishers = [] } = body;
    mockOriginPoolStore.value = {
      revision: mockOriginPoolStore.value.revision + 1,
      origins,
      publishers,
    };
    const change = {
      id: "chg_06h1m438dp3rqpac6ztgkdt5",
      kind: "origins",
      by: "ops-oncall",
      ids: 0,
    };
    return { pool: mockOriginPoolStore.value, change };
  },
  getOriginHealth: ({ name }) => ({
    revision: mockOriginPoolStore.value.revision,
    items: allOriginHealth().filter((origin) => !name || origin.name === name),
  }),
  probeOrigins: ({ body }) => ({
    items: [...mockOriginPoolStore.value.origins, ...mockOriginPoolStore.value.publishers]
      .filter(({ name }) => !body?.names?.length || body.names.includes(name))
      .map(({ name }) => ({
        name,
        kind: mockOriginPoolStore.value.origins.some((origin) => origin.name === name)
          ? "aggregator"
          : "publisher",
        probe: {
          asked: "read",
          at: isoTimeAgo(0),
          result: name === "quay" ? "error" : "ok",
          tookUs: 96_000,
        },
      })),
  }),
};

export function allOriginHealth(): OriginHealth[] {
  return [
    ...mockOriginPoolStore.value.origins.map((origin, index) =>
      mockOriginHealth(origin, "aggregator", index),
    ),
    ...mockOriginPoolStore.value.publishers.map((origin, index) =>
      mockOriginHealth(origin, "publisher", index),
    ),
  ];
}

function mockOriginHealth(
  { name, url, ejected, reason }: Origin,
  kind: string,
  position: number,
): OriginHealth {
  const isDegraded = name === "sierra";
  const isOutOfFunds = name === "quay";
  const returnedCorruptData = name === "baltic";
  const state = ejected
    ? "ejected"
    : isOutOfFunds
      ? "unhealthy"
      : isDegraded
        ? "degraded"
        : "healthy";
  const cause =
    reason ??
    (isDegraded ? XSS_TEST_ERROR_MESSAGE : isOutOfFunds ? "the wallet has no WAL left" : null);
  const since = returnedCorruptData
    ? new Date(ORIGIN_EJECTED_AT).toISOString()
    : isoTimeAgo(9_000 * MINUTE_MS);
  return {
    name,
    kind,
    url,
    state,
    score: ejected ? 10 : isOutOfFunds ? 0 : isDegraded ? 64 : 98 - position,
    successPercent: returnedCorruptData ? 83 : isOutOfFunds ? 0 : isDegraded ? 91 : 100,
    reason: cause,
    since,
    liedAt: returnedCorruptData ? since : null,
    p50Us: isOutOfFunds ? null : 41_000 + position * 6_000,
    probedAt: isoTimeAgo(12_000),
    probes: mockProbes(name, cause),
    strip: healthTimeline(name, position),
    regions: kind === "publisher" ? [] : mockRegionTraffic(returnedCorruptData, position),
    changes:
      returnedCorruptData || isOutOfFunds
        ? [{ at: since, from: "healthy", to: state, reason: cause }]
        : name === "mesa"
          ? [
              { at: isoTimeAgo(600 * MINUTE_MS), from: "ejected", to: "healthy", reason: null },
              {
                at: isoTimeAgo(735 * MINUTE_MS),
                from: "healthy",
                to: "ejected",
                reason: "returned HTTP 503",
              },
            ]
          : [],
  };
}

function mockProbes(name: string, reason: string | null): Probe[] {
  return Array.from({ length: 8 }, (_, index): Probe => {
    const isPublisher = name === "quay" || name === "harbour";
    const probeType = isPublisher ? "alive" : (["read", "absent", "verify"][index % 3] ?? "read");
    const hasFailed =
      (name === "baltic" && index === 2) || name === "quay" || (name === "sierra" && index === 4);
    const result = !hasFailed ? "ok" : name === "baltic" ? "lied" : "error";
    const probe = {
      asked: probeType,
      at: isoTimeAgo(12_000 + index * 150_000),
      result,
      tookUs: 41_000 + index * 7_300,
    };
    return hasFailed ? { ...probe, reason } : probe;
  });
}

/** Builds the health timeline. The last interval is still in progress. */
function healthTimeline(name: string, position: number): Cell[] {
  return Array.from({ length: 96 }, (_, index) => {
    const from = isoTimeAgo((96 - index) * 15 * MINUTE_MS);
    const isBad =
      (name === "baltic" && NOW - (95 - index) * 15 * MINUTE_MS > ORIGIN_EJECTED_AT) ||
      (name === "mesa" && index > 46 && index < 56) ||
      name === "quay";
    const isDegraded = name === "sierra" && [26, 30, 31, 52, 60, 61, 80].includes(index);
    if (name === "prairie" && index < 62) return { from, good: 0, bad: 0 };
    if (isBad) return { from, good: 0, bad: 6 };
    return { from, good: 5, bad: isDegraded || (position === 3 && index === 4) ? 1 : 0 };
  });
}

function mockRegionTraffic(
  returnedCorruptData: boolean,
  position: number,
): OriginHealth["regions"] {
  return ["eu-west", "us-west", "asia-pacific", "sa-east"].map((region, index) => {
    const requests = returnedCorruptData ? 3 : Math.round(9_400 / (position + 1) / (index + 1));
    return {
      region,
      requests,
      failures: Math.round(requests / 900),
      lies: returnedCorruptData && index === 0 ? 2 : 0,
      bytes: requests * 1_400_000,
      headP50Ms: 44 + index * 8,
      headP95Ms: 139 + index * 31,
    };
  });
}
