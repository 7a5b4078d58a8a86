/** Helpers for monthly usage per tenant. */

import type { MonthlyUsage, Usage } from "@wcdn/client";

/** Returns the last `count` months as "2026-12", starting with the current one. */
export function recentMonths(count: number, now = new Date()): string[] {
  return Array.from({ length: count }, (_, before) => {
    const month = new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() - before));
    return month.toISOString().slice(0, 7);
  });
}

/** Formats a month as "December 2026". */
export function monthName(month: string): string {
  const date = new Date(`${month}-01T00:00:00Z`);
  if (Number.isNaN(date.getTime())) return month;
  return date.toLocaleDateString("en", { month: "long", year: "numeric", timeZone: "UTC" });
}

/** Returns whether a month's usage is final: all edges have reported up to its end. */
export function isMonthlyUsageFinal({ month, completeUntil }: MonthlyUsage): boolean {
  const [year = 0, number = 0] = month.split("-").map(Number);
  return Date.parse(completeUntil ?? "") >= Date.UTC(year, number);
}

/** A row of the usage table: a total, or one vault. */
export interface UsageRow extends Usage {
  /** Number of vaults. Set only on a total. */
  vaults?: number;
  isGrandTotal?: boolean;
}

const SUMMED_FIELDS = [
  "requests",
  "bytes",
  "uploads",
  "uploadBytes",
  "storedBytes",
  "costFrost",
] as const;

/** Builds the table rows: the vaults, below a subtotal for each tenant if there are several, then the grand total. */
export function usageRows(usages: readonly Usage[]): UsageRow[] {
  if (usages.length === 0) return [];
  const owners = [...new Set(usages.map(({ owner }) => owner))];
  const rows = owners.flatMap((owner): UsageRow[] => {
    const own = usages.filter((usage) => usage.owner === owner);
    return owners.length > 1 ? [{ ...sumUsages(own), owner }, ...own] : own;
  });
  return [...rows, { ...sumUsages(usages), isGrandTotal: true }];
}

function sumUsages(usages: readonly Usage[]): UsageRow {
  const total: UsageRow = { ...ZERO_USAGE, vaults: usages.length };
  for (const usage of usages) for (const name of SUMMED_FIELDS) total[name] += usage[name];
  return total;
}

const ZERO_USAGE: Usage = {
  owner: "",
  vault: "",
  requests: 0,
  bytes: 0,
  uploads: 0,
  uploadBytes: 0,
  storedBytes: 0,
  costFrost: 0,
};
