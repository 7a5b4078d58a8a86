/** Mock origins: one of nine returned corrupt data, one is degraded, and one publisher has an empty wallet. */

import type { Cell, Origin, OriginHealth, Probe } from "@wcdn/client";
import type { MockHandlers } from "../control-plane";
import { mockState } from "../mock-state";
import { ago, EJECTED_AT, MINUTE, NOW } from "../scenario";

const NAMES = [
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
const HOSTILE = `returned HTTP 500: "><script>alert('wcdn')</script> \u202etxt.exe ${"and-so-on-".repeat(30)}`;

const pool = mockState(() => ({
  revision: 12,
  origins: NAMES.map(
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
  getOrigins: () => pool.value,
  setOrigins: ({ body }) => {
    const { origins, publishers = [] } = body;
    pool.value = { revision: pool.value.revision + 1, origins, publishers };
    const change = {
      id: "chg_06h1m438dp3rqpac6ztgkdt5",
      kind: "origins",
      by: "ops-oncall",
      ids: 0,
    };
    return { pool: pool.value, change };
  },
  getOriginHealth: ({ name }) => ({
    revision: pool.value.revision,
    items: origins().filter((origin) => !name || origin.name === name),
  }),
  probeOrigins: ({ body }) => ({
    items: [...pool.value.origins, ...pool.value.publishers]
      .filter(({ name }) => !body?.names?.length || body.names.includes(name))
      .map(({ name }) => ({
        name,
        kind: pool.value.origins.some((origin) => origin.name === name)
          ? "aggregator"
          : "publisher",
        probe: {
          asked: "read",
          at: ago(0),
          result: name === "quay" ? "error" : "ok",
          tookUs: 96_000,
        },
      })),
  }),
};

export function origins(): OriginHealth[] {
  return [
    ...pool.value.origins.map((origin, index) => health(origin, "aggregator", index)),
    ...pool.value.publishers.map((origin, index) => health(origin, "publisher", index)),
  ];
}

function health(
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
    reason ?? (isDegraded ? HOSTILE : isOutOfFunds ? "the wallet has no WAL left" : null);
  const since = returnedCorruptData ? new Date(EJECTED_AT).toISOString() : ago(9_000 * MINUTE);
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
    probedAt: ago(12_000),
    probes: probes(name, cause),
    strip: healthTimeline(name, position),
    regions: kind === "publisher" ? [] : traffic(returnedCorruptData, position),
    changes:
      returnedCorruptData || isOutOfFunds
        ? [{ at: since, from: "healthy", to: state, reason: cause }]
        : name === "mesa"
          ? [
              { at: ago(600 * MINUTE), from: "ejected", to: "healthy", reason: null },
              {
                at: ago(735 * MINUTE),
                from: "healthy",
                to: "ejected",
                reason: "returned HTTP 503",
              },
            ]
          : [],
  };
}

function probes(name: string, reason: string | null): Probe[] {
  return Array.from({ length: 8 }, (_, index): Probe => {
    const isPublisher = name === "quay" || name === "harbour";
    const probeType = isPublisher ? "alive" : (["read", "absent", "verify"][index % 3] ?? "read");
    const hasFailed =
      (name === "baltic" && index === 2) || name === "quay" || (name === "sierra" && index === 4);
    const result = !hasFailed ? "ok" : name === "baltic" ? "lied" : "error";
    const probe = {
      asked: probeType,
      at: ago(12_000 + index * 150_000),
      result,
      tookUs: 41_000 + index * 7_300,
    };
    return hasFailed ? { ...probe, reason } : probe;
  });
}

/** Builds the health timeline. The last interval is still in progress. */
function healthTimeline(name: string, position: number): Cell[] {
  return Array.from({ length: 96 }, (_, index) => {
    const from = ago((96 - index) * 15 * MINUTE);
    const isBad =
      (name === "baltic" && NOW - (95 - index) * 15 * MINUTE > EJECTED_AT) ||
      (name === "mesa" && index > 46 && index < 56) ||
      name === "quay";
    const isDegraded = name === "sierra" && [26, 30, 31, 52, 60, 61, 80].includes(index);
    if (name === "prairie" && index < 62) return { from, good: 0, bad: 0 };
    if (isBad) return { from, good: 0, bad: 6 };
    return { from, good: 5, bad: isDegraded || (position === 3 && index === 4) ? 1 : 0 };
  });
}

function traffic(returnedCorruptData: boolean, position: number): OriginHealth["regions"] {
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
