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

export const answers: MockHandlers = {
  getOrigins: () => pool.now,
  setOrigins: ({ body }) => {
    const { origins, publishers = [] } = body;
    pool.now = { revision: pool.now.revision + 1, origins, publishers };
    const change = {
      id: "chg_06h1m438dp3rqpac6ztgkdt5",
      kind: "origins",
      by: "ops-oncall",
      ids: 0,
    };
    return { pool: pool.now, change };
  },
  getOriginHealth: ({ name }) => ({
    revision: pool.now.revision,
    items: origins().filter((it) => !name || it.name === name),
  }),
  probeOrigins: ({ body }) => ({
    items: [...pool.now.origins, ...pool.now.publishers]
      .filter(({ name }) => !body?.names?.length || body.names.includes(name))
      .map(({ name }) => ({
        name,
        kind: pool.now.origins.some((it) => it.name === name) ? "aggregator" : "publisher",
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
    ...pool.now.origins.map((origin, at) => health(origin, "aggregator", at)),
    ...pool.now.publishers.map((origin, at) => health(origin, "publisher", at)),
  ];
}

function health({ name, url, ejected, reason }: Origin, kind: string, at: number): OriginHealth {
  const isUnsteady = name === "sierra";
  const isBroke = name === "quay";
  const hasLied = name === "baltic";
  const state = ejected ? "ejected" : isBroke ? "unhealthy" : isUnsteady ? "degraded" : "healthy";
  const why = reason ?? (isUnsteady ? HOSTILE : isBroke ? "the wallet has no WAL left" : null);
  const since = hasLied ? new Date(EJECTED_AT).toISOString() : ago(9_000 * MINUTE);
  return {
    name,
    kind,
    url,
    state,
    score: ejected ? 10 : isBroke ? 0 : isUnsteady ? 64 : 98 - at,
    successPercent: hasLied ? 83 : isBroke ? 0 : isUnsteady ? 91 : 100,
    reason: why,
    since,
    liedAt: hasLied ? since : null,
    p50Us: isBroke ? null : 41_000 + at * 6_000,
    probedAt: ago(12_000),
    probes: probes(name, why),
    strip: healthTimeline(name, at),
    regions: kind === "publisher" ? [] : traffic(hasLied, at),
    changes:
      hasLied || isBroke
        ? [{ at: since, from: "healthy", to: state, reason: why }]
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
  return Array.from({ length: 8 }, (_, at): Probe => {
    const isPublisher = name === "quay" || name === "harbour";
    const asked = isPublisher ? "alive" : (["read", "absent", "verify"][at % 3] ?? "read");
    const hasFailed =
      (name === "baltic" && at === 2) || name === "quay" || (name === "sierra" && at === 4);
    const result = !hasFailed ? "ok" : name === "baltic" ? "lied" : "error";
    const probe = { asked, at: ago(12_000 + at * 150_000), result, tookUs: 41_000 + at * 7_300 };
    return hasFailed ? { ...probe, reason } : probe;
  });
}

/** Builds the health timeline. The last interval is still in progress. */
function healthTimeline(name: string, at: number): Cell[] {
  return Array.from({ length: 96 }, (_, index) => {
    const from = ago((96 - index) * 15 * MINUTE);
    const isBad =
      (name === "baltic" && NOW - (95 - index) * 15 * MINUTE > EJECTED_AT) ||
      (name === "mesa" && index > 46 && index < 56) ||
      name === "quay";
    const isUnsteady = name === "sierra" && [26, 30, 31, 52, 60, 61, 80].includes(index);
    if (name === "prairie" && index < 62) return { from, good: 0, bad: 0 };
    if (isBad) return { from, good: 0, bad: 6 };
    return { from, good: 5, bad: isUnsteady || (at === 3 && index === 4) ? 1 : 0 };
  });
}

function traffic(hasLied: boolean, at: number): OriginHealth["regions"] {
  return ["eu-west", "us-west", "asia-pacific", "sa-east"].map((region, index) => {
    const requests = hasLied ? 3 : Math.round(9_400 / (at + 1) / (index + 1));
    return {
      region,
      requests,
      failures: Math.round(requests / 900),
      lies: hasLied && index === 0 ? 2 : 0,
      bytes: requests * 1_400_000,
      headP50Ms: 44 + index * 8,
      headP95Ms: 139 + index * 31,
    };
  });
}
