/** Mock usage, limits, renewals and expiries. Some names contain injection attempts. */

import type {
  Funding,
  NextExpiry,
  RenewalForecast,
  Resumption,
  TenantLimits,
  Usage,
} from "@wcdn/client";
import { checkRevision, type MockHandlers } from "../control-plane";
import { DAY } from "../fixtures";
import { createMockState } from "../mock-state";
import { isoTimeAgo, NOW } from "../scenario";
import { recordCacheChange } from "./purges";

const mockUsageRow = (owner: string, vault: string, requests: number): Usage => ({
  owner,
  vault,
  requests,
  bytes: requests * 84_211,
  uploads: Math.round(requests / 9_000),
  uploadBytes: requests * 1_204,
  storedBytes: requests * 3_911,
  costFrost: requests * 1_337,
});

const USAGE_ROWS: Usage[] = [
  mockUsageRow("", "maps", 3_384_000),
  mockUsageRow("acme", "releases", 8_316_000),
  mockUsageRow("acme", "site-blog", 7_960_113),
  mockUsageRow(`O'Hara & <i>Sons</i> \u202e.dtl`, "media", 5_148_000),
  mockUsageRow(`O'Hara & <i>Sons</i> \u202e.dtl`, "very-long-".repeat(9), 12),
];

const mockLimits = (kind: string, name: string, rest: Partial<TenantLimits>): TenantLimits => ({
  kind,
  name,
  owner: "acme",
  vaults: 1,
  trafficBytes: 6.7e11,
  operatorCapBytes: 0,
  tenantCapBytes: 0,
  revision: 1,
  ...rest,
});

const store = createMockState(() => [
  mockLimits("owner", "acme", { budget: { maxFrostPerDay: 5e9, remainingFrost: 3.8e9 } }),
  mockLimits("site", "blog", { operatorCapBytes: 2e12, tenantCapBytes: 8e11 }),
  mockLimits("vault", "talks", {
    restriction: "SUSPENDED",
    suspendedAt: isoTimeAgo(DAY),
    reason: "Copyright complaint",
  }),
]);

export function mockWarmAllowance(owner: string): number {
  const limits = store.value.find(({ kind, name }) => kind === "owner" && name === owner);
  return limits?.warmAllowanceBytes ?? 10 * 2 ** 30;
}

const mockExpiry = (vault: string, days: number, files: number, renews: boolean): NextExpiry => ({
  vault,
  files,
  renews,
  endEpoch: 29 + Math.ceil(days / 14),
  expiresAt: isoTimeAgo(-days * DAY),
  estimatedRenewalFrost: files * 18_400_000,
});

/** The cost of renewals in FROST, starting with the current month. */
const RENEWAL_COSTS = [0, 3.9376e9, 0, 8.2e9, 0, 0, 14.75e9, 0, 21.3e9, 0, 18.4e9, 6.1e9, 0];

function mockForecast(): RenewalForecast {
  const now = new Date(NOW);
  const months = RENEWAL_COSTS.map((costFrost, ahead) => {
    const start = new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() + ahead));
    return { month: start.toISOString().slice(0, 7), costFrost };
  });
  return {
    countedAt: now.toISOString(),
    months,
    yearFrost: RENEWAL_COSTS.reduce((sum, cost) => sum + cost, 0),
    filesAtRisk: 0,
    filesFailing: 0,
    filesExpired: 0,
    budgetShortfalls: [],
  };
}

const mockFunding = (): Funding => ({
  fundedUntil: isoTimeAgo(-300 * DAY),
  outlastsForecast: false,
  addFrost: 0,
  addMist: 0,
  wallets: [
    {
      address: `0x${"7c41e9".repeat(10)}b2d0`,
      wal: { spendable: 61.5e9, unspendable: 0 },
      sui: { spendable: 14.2e9, unspendable: 0 },
    },
  ],
});

function findOrAddLimits(body: Resumption): TenantLimits {
  const kind = (["site", "vault"] as const).find((kind) => body[kind]) ?? "owner";
  const name = body[kind] ?? "";
  const existing = store.value.find((item) => item.kind === kind && item.name === name);
  const limits =
    existing ??
    mockLimits(kind, name, { trafficBytes: 0, ...(kind === "owner" && { owner: name }) });
  if (!existing) store.value.push(limits);
  return limits;
}

export const handlers: MockHandlers = {
  getUsage: ({ month = new Date(NOW).toISOString().slice(0, 7), format }) => {
    if (format === "csv") return "month,owner,vault,requests,bytes\n";
    return { month, usages: USAGE_ROWS, completeUntil: new Date(NOW).toISOString() };
  },
  setLimits: ({ ifMatch, body }) => {
    const limits = findOrAddLimits(body);
    checkRevision(ifMatch, limits.revision);
    limits.revision += 1;
    limits.operatorCapBytes = body.trafficCapBytes ?? limits.operatorCapBytes;
    if (body.warmAllowanceBytes !== undefined) {
      limits.warmAllowanceBytes = body.warmAllowanceBytes ?? undefined;
    }
    return { limits, change: recordCacheChange("names", 1) };
  },
  suspend: ({ body }) => {
    const suspension = {
      restriction: "SUSPENDED",
      suspendedAt: isoTimeAgo(0),
      reason: body.reason,
    };
    const limits = Object.assign(findOrAddLimits(body), suspension);
    return { limits, change: recordCacheChange("names", 1) };
  },
  resume: ({ body }) => {
    const suspension = { restriction: null, suspendedAt: null, reason: null };
    const limits = Object.assign(findOrAddLimits(body), suspension);
    return { limits, change: recordCacheChange("names", 1) };
  },
  getUsageSummary: ({ owner }) => {
    const rows = USAGE_ROWS.filter((row) => !owner || row.owner === owner);
    const sum = (field: "costFrost" | "bytes" | "storedBytes") =>
      rows.reduce((total, row) => total + row[field], 0);
    return {
      month: new Date(NOW).toISOString().slice(0, 7),
      costFrost: sum("costFrost"),
      estimatedCostFrost: 0,
      trafficBytes: sum("bytes"),
      storedBytes: sum("storedBytes"),
      budget: { maxFrostPerDay: 2e10, remainingFrost: 1.5e10 },
      limits: store.value.filter((limits) => !owner || limits.owner === owner),
      expiries: [mockExpiry("releases", 11, 3, false), mockExpiry("site-blog", 25, 214, true)],
      renewals: mockForecast(),
      funding: mockFunding(),
    };
  },
};
