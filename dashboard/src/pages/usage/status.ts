/** Status line of the Usage page: this month's spend, and the limits and expiries that need attention. */

import type { NextExpiry, UsageSummary } from "@wcdn/client";
import { formatWal } from "@/format/cost";
import { formatInlineName } from "@/format/escape";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

const EXPIRY_WARNING_DAYS = 14;

const { statusText } = words;

/** Returns whether the files expire within `days`. False if the date is unknown. */
export function expiresWithin({ expiresAt }: NextExpiry, days: number): boolean {
  return Date.parse(expiresAt ?? "") < Date.now() + days * 86_400_000;
}

/** Returns whether the files expire soon and will not be renewed. */
export function isAtRisk(expiry: NextExpiry): boolean {
  return !expiry.renews && expiresWithin(expiry, EXPIRY_WARNING_DAYS);
}

export function usageStatus({ costFrost, budget, limits, expiries }: UsageSummary): PageStatus {
  const suspended = limits.find(({ restriction }) => restriction === "SUSPENDED");
  const capped = limits.find(({ restriction }) => restriction && restriction !== "SUSPENDED");
  const spent = limits.find((item) => item.budget?.remainingFrost === 0);
  const expiring = expiries.filter(isAtRisk).reduce((sum, { files }) => sum + files, 0);
  const detail = [
    suspended && statusText.suspended(formatInlineName(suspended.name)),
    capped && statusText.capped(formatInlineName(capped.name)),
    budget?.remainingFrost === 0 && statusText.budgetSpent(statusText.network),
    spent && statusText.budgetSpent(formatInlineName(spent.name)),
    expiring > 0 && statusText.expiring(expiring, EXPIRY_WARNING_DAYS),
  ]
    .filter(Boolean)
    .join(" ");
  return {
    tone: suspended || capped ? "bad" : detail ? "warn" : "ok",
    summary: statusText.spent(formatWal(costFrost)),
    detail,
  };
}
