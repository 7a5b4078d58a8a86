/** Monthly usage per tenant and vault, the basis for invoices. */

import { useMemo } from "react";
import { useApiQuery } from "@/api/calls";
import { formatWal } from "@/format/cost";
import { formatInteger } from "@/format/numbers";
import { appendTimeZone, formatDate, formatTimeOfDay } from "@/format/times";
import { CsvButton } from "@/pages/analytics/csv";
import { Badge } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { Select } from "@/ui/field";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize } from "@/ui/value";
import { isMonthlyUsageFinal, monthName, recentMonths, type UsageRow, usageRows } from "./months";
import { VaultLink } from "./vault-link";
import { words } from "./words";

interface Props {
  month: string | undefined;
  owner: string | undefined;
  onSelect: (to: { month?: string }) => void;
}

/** Number of months in the picker. Older months are available by URL: `?month=2024-01`. */
const SELECTABLE_MONTHS = 13;

export function MonthlyUsagePanel({ month, owner, onSelect }: Props) {
  const months = recentMonths(SELECTABLE_MONTHS);
  const selectedMonth = month ?? months[0] ?? "";
  const usage = useApiQuery("getUsage", { month }, { pollSeconds: 60, keepPrevious: false });
  const usages = usage.data?.usages;
  const items = useMemo(
    () => usageRows((usages ?? []).filter((usage) => owner === undefined || usage.owner === owner)),
    [usages, owner],
  );
  return (
    <Panel
      title={words.usage}
      aside={
        <div className="flex flex-wrap items-center justify-end gap-2">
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
              getId={(row) => JSON.stringify([row.owner, row.vault, row.isGrandTotal])}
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
    header: words.name,
    cell: ({ owner, vault, vaults, isGrandTotal }) =>
      vaults ? (
        <b>
          {isGrandTotal ? words.total : <UntrustedText text={owner} placeholder={words.noOwner} />}
        </b>
      ) : (
        <div className="pl-3">
          <VaultLink name={vault} />
        </div>
      ),
  },
  {
    id: "requests",
    header: words.requests,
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
