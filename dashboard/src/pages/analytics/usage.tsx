/** Monthly usage per tenant and vault, the basis for invoices. */

import { useMemo } from "react";
import { useApiQuery } from "@/api/calls";
import { formatWal } from "@/format/cost";
import { formatInteger } from "@/format/numbers";
import { appendTimeZone, formatDate, formatTimeOfDay } from "@/format/times";
import { Badge } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { Select } from "@/ui/field";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize } from "@/ui/value";
import { CsvButton } from "./csv";
import { isMonthlyUsageFinal, monthName, recentMonths, type UsageRow, usageRows } from "./months";
import { words } from "./words";

interface Props {
  month: string | undefined;
  owner: string | undefined;
  onSelect: (to: { month?: string; owner?: string | undefined }) => void;
}

/** Number of months in the picker. Older months are available by URL: `?month=2024-01`. */
const SELECTABLE_MONTHS = 13;

export function MonthlyUsagePanel({ month, owner, onSelect }: Props) {
  const months = recentMonths(SELECTABLE_MONTHS);
  const selectedMonth = month ?? months[0] ?? "";
  const usage = useApiQuery("getUsage", { month: selectedMonth });
  const usages = usage.data?.usages;
  const owners = useMemo(() => [...new Set(usages?.map((usage) => usage.owner))], [usages]);
  const items = useMemo(
    () => usageRows((usages ?? []).filter((usage) => owner === undefined || usage.owner === owner)),
    [usages, owner],
  );
  return (
    <Panel
      title={words.usage}
      aside={
        <div className="flex flex-wrap items-center justify-end gap-2">
          {owners.length > 1 && (
            <Select
              aria-label={words.owner}
              value={owner ?? ""}
              onChange={({ target }) => onSelect({ owner: target.value || undefined })}
              className="h-control max-w-40"
            >
              <option value="">{words.allOwners}</option>
              {owners.filter(Boolean).map((value) => (
                <option key={value}>{value}</option>
              ))}
            </Select>
          )}
          <Select
            aria-label={words.month}
            value={selectedMonth}
            onChange={({ target }) => onSelect({ month: target.value })}
            className="h-control"
          >
            {(months.includes(selectedMonth) ? months : [selectedMonth, ...months]).map((value) => (
              <option key={value} value={value}>
                {monthName(value)}
              </option>
            ))}
          </Select>
          <CsvButton
            operation="getUsage"
            getParams={() => ({ month: selectedMonth, ...(owner && { owner }) })}
            name={`usage-${selectedMonth}`}
          />
        </div>
      }
    >
      <QueryStateView
        query={usage}
        resourceName={words.usageNoun}
        empty={() =>
          items.length === 0 && (
            <PanelBody className="text-muted-foreground">{words.noUsage}</PanelBody>
          )
        }
      >
        {(data) => (
          <>
            <DataTable
              label={words.usage}
              items={items}
              columns={COLUMNS}
              getId={({ owner, vault, vaults }) => JSON.stringify([owner, vaults ? null : vault])}
            />
            <PanelFoot>
              {isMonthlyUsageFinal(data) ? (
                <Badge>{words.final}</Badge>
              ) : (
                <span>
                  {data.completeUntil
                    ? words.provisional(formatDateTime(data.completeUntil))
                    : words.provisionalUnknown}
                </span>
              )}
              <span>{words.storedNote}</span>
            </PanelFoot>
          </>
        )}
      </QueryStateView>
    </Panel>
  );
}

function formatDateTime(text: string): string {
  const date = new Date(text);
  return appendTimeZone(`${formatDate(date)} ${formatTimeOfDay(date)}`);
}

const COLUMNS: readonly Column<UsageRow>[] = [
  {
    id: "owner",
    header: words.owner,
    cell: ({ owner, vault, vaults }) =>
      vaults ? (
        <b className="break-all">
          <UntrustedText text={owner} placeholder={words.noOwner} />{" "}
          <small className="text-xs font-normal whitespace-nowrap text-muted-foreground">
            {words.vaults(vaults)}
          </small>
        </b>
      ) : (
        <UntrustedText className="block pl-4" text={vault} />
      ),
  },
  {
    id: "requests",
    header: words.byRequests,
    isNumeric: true,
    hidePriority: 2,
    cell: (row) => <BoldIfTotal row={row}>{formatInteger(row.requests)}</BoldIfTotal>,
  },
  {
    id: "bytes",
    header: words.dataTransfer,
    isNumeric: true,
    cell: (row) => (
      <BoldIfTotal row={row}>
        <FormattedByteSize value={row.bytes} />
      </BoldIfTotal>
    ),
  },
  {
    id: "uploads",
    header: words.uploads,
    isNumeric: true,
    hidePriority: 4,
    cell: (row) => <BoldIfTotal row={row}>{formatInteger(row.uploads)}</BoldIfTotal>,
  },
  {
    id: "uploaded",
    header: words.uploaded,
    isNumeric: true,
    hidePriority: 4,
    cell: (row) => (
      <BoldIfTotal row={row}>
        <FormattedByteSize value={row.uploadBytes} />
      </BoldIfTotal>
    ),
  },
  {
    id: "stored",
    header: words.stored,
    isNumeric: true,
    hidePriority: 3,
    cell: (row) => (
      <BoldIfTotal row={row}>
        <FormattedByteSize value={row.storedBytes} />
      </BoldIfTotal>
    ),
  },
  {
    id: "cost",
    header: words.cost,
    isNumeric: true,
    cell: (row) => <BoldIfTotal row={row}>{formatWal(row.costFrost)}</BoldIfTotal>,
  },
];

function BoldIfTotal({ row, children }: { row: UsageRow; children: React.ReactNode }) {
  return row.vaults ? <b>{children}</b> : children;
}
