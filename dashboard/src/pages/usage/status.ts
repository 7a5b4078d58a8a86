/** Status line of the Usage page: this month's spend, and the limits, renewals and expiries that need attention. */

import type { BudgetShortfall, Funding, NextExpiry, UsageSummary } from "@wcdn/client";
import { formatSui, formatWal } from "@/format/cost";
import { formatInlineName } from "@/format/escape";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

const EXPIRY_WARNING_DAYS = 14;
const MAX_LISTED_SHORTFALLS = 5;

const { statusText } = words;

/** Returns whether the files expire within `days`. False if the date is unknown. */
export function expiresWithin({ expiresAt }: NextExpiry, days: number): boolean {
  return Date.parse(expiresAt ?? "") < Date.now() + days * 86_400_000;
}

/** Returns whether the files expire soon and will not be renewed. */
export function isAtRisk(expiry: NextExpiry): boolean {
  return !expiry.renews && expiresWithin(expiry, EXPIRY_WARNING_DAYS);
}

export function usageStatus(summary: UsageSummary): PageStatus {
  const { costFrost, budget, limits, expiries, renewals, funding } = summary;
  const { filesExpired, filesAtRisk, filesFailing, budgetShortfalls } = renewals;
  const isEmpty = funding && isWalletEmpty(funding);
  const suspended = limits.find(({ restriction }) => restriction === "SUSPENDED");
  const capped = limits.find(({ restriction }) => restriction && restriction !== "SUSPENDED");
  const spent = limits.find((item) => item.budget?.remainingFrost === 0);
  const expiring = expiries.filter(isAtRisk).reduce((sum, { files }) => sum + files, 0);
  const detail = [
    filesExpired > 0 && statusText.expired(filesExpired),
    filesAtRisk > 0 && statusText.atRisk(filesAtRisk),
    filesFailing > 0 && statusText.failing(filesFailing),
    isEmpty && statusText.walletEmpty,
    funding && describeWalletShortfall(funding),
    ...budgetShortfalls.slice(0, MAX_LISTED_SHORTFALLS).map(describeBudgetShortfall),
    suspended && statusText.suspended(formatInlineName(suspended.name)),
    capped && statusText.capped(formatInlineName(capped.name)),
    budget?.remainingFrost === 0 && statusText.budgetSpent(statusText.network),
    spent && statusText.budgetSpent(formatInlineName(spent.name)),
    expiring > 0 && statusText.expiring(expiring, EXPIRY_WARNING_DAYS),
  ]
    .filter(Boolean)
    .join(" ");
  const isBad = suspended || capped || isEmpty || filesExpired + filesAtRisk > 0;
  return {
    tone: isBad ? "bad" : detail ? "warn" : "ok",
    summary: statusText.spent(formatWal(costFrost)),
    detail,
  };
}

/** Returns whether no wallet has WAL, or none has SUI. An unknown balance is not empty. */
function isWalletEmpty({ wallets }: Funding): boolean {
  const lacks = (coin: "wal" | "sui") => wallets.every((wallet) => wallet[coin]?.spendable === 0);
  return wallets.length > 0 && (lacks("wal") || lacks("sui"));
}

function describeWalletShortfall({ addFrost, addMist }: Funding): string | undefined {
  const wal = addFrost ? [formatWal(addFrost)] : [];
  const sui = addMist ? [formatSui(addMist)] : [];
  return addFrost || addMist ? statusText.walletShort([...wal, ...sui]) : undefined;
}

function describeBudgetShortfall({ owner, addFrostPerDay }: BudgetShortfall): string {
  const name = owner ? formatInlineName(owner) : statusText.network;
  return statusText.budgetShort(name, formatWal(addFrostPerDay));
}
