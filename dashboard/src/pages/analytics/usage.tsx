/** Monthly usage per tenant and vault, the basis for invoices. */

import { useMemo } from "react";
import { useApiQuery } from "@/api/calls";
import { formatInteger } from "@/format/numbers";
import { formatClock, formatDate, withZone } from "@/format/times";
import { Badge } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { Select } from "@/ui/field";
import { Bytes } from "@/ui/figure";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { CsvButton } from "./csv";
import { isFinal, monthName, recentMonths, type UsageRow, usageRows } from "./months";
import { words } from "./words";

interface Props {
  month: string | undefined;
  owner: string | undefined;
  choose: (to: { month?: string; owner?: string | undefined }) => void;
}

/** Number of months in the picker. Older months are available by URL: `?month=2024-01`. */
const SELECTABLE_MONTHS = 13;

const FROST_PER_WAL = 1_000_000_000;

export function Usage({ month, owner, choose }: Props) {
  const offered = recentMonths(SELECTABLE_MONTHS);
  const shown = month ?? offered[0] ?? "";
  const usage = useApiQuery("getUsage", { month: shown });
  const usages = usage.data?.usages;
  const owners = useMemo(() => [...new Set(usages?.map((it) => it.owner))], [usages]);
  const items = useMemo(
    () => usageRows((usages ?? []).filter((it) => owner === undefined || it.owner === owner)),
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
              onChange={({ target }) => choose({ owner: target.value || undefined })}
              className="h-control max-w-40"
            >
              <option value="">{words.allOwners}</option>
              {owners.filter(Boolean).map((it) => (
                <option key={it}>{it}</option>
              ))}
            </Select>
          )}
          <Select
            aria-label={words.month}
            value={shown}
            onChange={({ target }) => choose({ month: target.value })}
            className="h-control"
          >
            {(offered.includes(shown) ? offered : [shown, ...offered]).map((it) => (
              <option key={it} value={it}>
                {monthName(it)}
              </option>
            ))}
          </Select>
          <CsvButton
            call="getUsage"
            takes={() => ({ month: shown, ...(owner && { owner }) })}
            name={`usage-${shown}`}
          />
        </div>
      }
    >
      <StateView
        query={usage}
        what={words.theUsage}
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
              idOf={({ owner, vault, vaults }) => JSON.stringify([owner, vaults ? null : vault])}
            />
            <PanelFoot>
              {isFinal(data) ? (
                <Badge>{words.final}</Badge>
              ) : (
                <span>
                  {data.completeUntil
                    ? words.open(formatDateTime(data.completeUntil))
                    : words.openUnknown}
                </span>
              )}
              <span>{words.storedNote}</span>
            </PanelFoot>
          </>
        )}
      </StateView>
    </Panel>
  );
}

function formatDateTime(text: string): string {
  const at = new Date(text);
  return withZone(`${formatDate(at)} ${formatClock(at)}`);
}

const COLUMNS: readonly Column<UsageRow>[] = [
  {
    id: "owner",
    head: words.owner,
    cell: ({ owner, vault, vaults }) =>
      vaults ? (
        <b className="break-all">
          <UntrustedText of={owner} none={words.noOwner} />{" "}
          <small className="text-xs font-normal whitespace-nowrap text-muted-foreground">
            {words.vaults(vaults)}
          </small>
        </b>
      ) : (
        <UntrustedText className="block pl-4" of={vault} />
      ),
  },
  {
    id: "requests",
    head: words.byRequests,
    isFigure: true,
    rank: 2,
    cell: (line) => <BoldIfTotal of={line}>{formatInteger(line.requests)}</BoldIfTotal>,
  },
  {
    id: "bytes",
    head: words.sent,
    isFigure: true,
    cell: (line) => (
      <BoldIfTotal of={line}>
        <Bytes of={line.bytes} />
      </BoldIfTotal>
    ),
  },
  {
    id: "uploads",
    head: words.uploads,
    isFigure: true,
    rank: 4,
    cell: (line) => <BoldIfTotal of={line}>{formatInteger(line.uploads)}</BoldIfTotal>,
  },
  {
    id: "uploaded",
    head: words.uploaded,
    isFigure: true,
    rank: 4,
    cell: (line) => (
      <BoldIfTotal of={line}>
        <Bytes of={line.uploadBytes} />
      </BoldIfTotal>
    ),
  },
  {
    id: "stored",
    head: words.stored,
    isFigure: true,
    rank: 3,
    cell: (line) => (
      <BoldIfTotal of={line}>
        <Bytes of={line.storedBytes} />
      </BoldIfTotal>
    ),
  },
  {
    id: "cost",
    head: words.cost,
    isFigure: true,
    cell: (line) => <BoldIfTotal of={line}>{formatWal(line.costFrost)}</BoldIfTotal>,
  },
];

function BoldIfTotal({ of, children }: { of: UsageRow; children: React.ReactNode }) {
  return of.vaults ? <b>{children}</b> : children;
}

/** Formats a cost in FROST as WAL, with up to four decimals: "0.1801 WAL". */
export function formatWal(frost: number): string {
  return `${(frost / FROST_PER_WAL).toLocaleString("en", { maximumFractionDigits: 4 })} WAL`;
}
