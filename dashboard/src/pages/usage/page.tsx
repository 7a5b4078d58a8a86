/** The Usage page: spend, budgets, traffic caps, renewals and their funding, upcoming expiry and monthly usage. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { UsageSummary } from "@wcdn/client";
import { useApiQuery } from "@/api/calls";
import { formatWal } from "@/format/cost";
import { escapeInvisible } from "@/format/escape";
import { byteQuantity, type Quantity } from "@/format/numbers";
import { words as shellWords } from "@/shell/words";
import { Select } from "@/ui/field";
import { PageHeader } from "@/ui/page-header";
import { StatTile, StatTileRow } from "@/ui/stat";
import { QueryStateView } from "@/ui/state-view";
import { ExpiryPanel } from "./expiry";
import { FundingPanel } from "./funding";
import { LimitsPanel } from "./limits";
import { MonthlyUsagePanel } from "./monthly";
import { RenewalsPanel } from "./renewals";
import { SavingsPanel } from "./savings";
import { usageStatus } from "./status";
import { words } from "./words";

export function UsagePage() {
  const { month, owner } = useSearch({ from: "/usage" });
  const navigate = useNavigate({ from: "/usage" });
  const summary = useApiQuery(
    "getUsageSummary",
    { owner },
    { pollSeconds: 60, keepPrevious: false },
  );
  const usages = useApiQuery("getUsage", { month }).data?.usages ?? [];
  const owners = [...new Set([...usages.map((usage) => usage.owner), owner ?? ""])].filter(Boolean);
  const status = summary.data && usageStatus(summary.data);
  const onSelect = (to: { month?: string; owner?: string }) =>
    void navigate({
      search: (search) => ({ ...search, ...to }),
      replace: true,
      resetScroll: false,
    });
  return (
    <>
      <PageHeader
        isDetailWarning
        name={shellWords.pages.usage}
        tone={status?.tone}
        summary={status?.summary}
        detail={status?.detail}
        actions={
          (owner || owners.length > 1) && (
            <Select
              aria-label={words.owner}
              value={owner ?? ""}
              onChange={({ target }) => onSelect({ owner: target.value || undefined })}
              className="h-control max-w-40"
            >
              <option value="">{words.allOwners}</option>
              {owners.map((value) => (
                <option key={value} value={value}>
                  {escapeInvisible(value)}
                </option>
              ))}
            </Select>
          )
        }
      />
      <QueryStateView query={summary} resourceName={words.summaryNoun}>
        {(data) => (
          <>
            <UsageTiles summary={data} />
            <div className="grid grid-cols-[minmax(0,1fr)] items-start gap-4 xl:grid-cols-2">
              {data.funding && <FundingPanel funding={data.funding} />}
              <RenewalsPanel renewals={data.renewals} />
              <SavingsPanel savings={data.renewals.repackSavings ?? []} />
              <LimitsPanel summary={data} />
              <ExpiryPanel expiries={data.expiries} />
            </div>
          </>
        )}
      </QueryStateView>
      <MonthlyUsagePanel month={month} owner={owner} onSelect={onSelect} />
    </>
  );
}

function UsageTiles({ summary }: { summary: UsageSummary }) {
  const { costFrost, estimatedCostFrost: estimated, trafficBytes, storedBytes, renewals } = summary;
  const hasForecast = renewals.months.length > 0;
  return (
    <StatTileRow label={words.summary}>
      <StatTile
        name={words.spend}
        value={walQuantity(costFrost)}
        baseline={estimated > 0 ? words.estimated(formatWal(estimated)) : words.thisMonth}
      />
      <StatTile
        name={words.dataTransfer}
        value={byteQuantity(trafficBytes)}
        baseline={words.thisMonth}
      />
      <StatTile
        name={words.stored}
        value={byteQuantity(storedBytes)}
        baseline={words.allVersions}
      />
      <StatTile
        name={words.renewals}
        value={hasForecast ? walQuantity(renewals.yearFrost) : { value: words.unknown, unit: "" }}
        baseline={words.renewalsNote}
      />
    </StatTileRow>
  );
}

/** Formats a cost to fit a tile on a phone: from 10 WAL, it has at most two decimals. */
function walQuantity(frost: number): Quantity {
  const rounded = frost < 1e10 ? frost : Math.floor(frost / 1e7) * 1e7;
  const [value = "", unit = ""] = formatWal(rounded).split(" ");
  return { value, unit };
}
