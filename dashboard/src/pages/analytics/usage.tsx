/** What each owner took in a month, vault by vault: what invoices rest on. */

import { useMemo } from "react";
import { useCall } from "@/api/calls";
import { whole } from "@/format/numbers";
import { clock, day, zoned } from "@/format/times";
import { Badge } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { Select } from "@/ui/field";
import { Bytes } from "@/ui/figure";
import { Foreign } from "@/ui/foreign";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { CsvButton } from "./csv";
import { isFinal, type Line, lines, monthName, months } from "./months";
import { words } from "./words";

interface Props {
  month: string | undefined;
  owner: string | undefined;
  choose: (to: { month?: string; owner?: string | undefined }) => void;
}

/** Older ones can be had by their address: `?month=2024-01`. */
const OFFERED = 13;

/** A WAL has so many FROST. */
const FROST = 1_000_000_000;

export function Usage({ month, owner, choose }: Props) {
  const offered = months(OFFERED);
  const shown = month ?? offered[0] ?? "";
  const usage = useCall("getUsage", { month: shown });
  const usages = usage.data?.usages;
  const owners = useMemo(() => [...new Set(usages?.map((it) => it.owner))], [usages]);
  const items = useMemo(
    () => lines((usages ?? []).filter((it) => owner === undefined || it.owner === owner)),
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
                  {data.completeUntil ? words.open(moment(data.completeUntil)) : words.openUnknown}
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

function moment(text: string): string {
  const at = new Date(text);
  return zoned(`${day(at)} ${clock(at)}`);
}

const COLUMNS: readonly Column<Line>[] = [
  {
    id: "owner",
    head: words.owner,
    cell: ({ owner, vault, vaults }) =>
      vaults ? (
        <b className="break-all">
          <Foreign of={owner} none={words.noOwner} />{" "}
          <small className="text-xs font-normal whitespace-nowrap text-muted-foreground">
            {words.vaults(vaults)}
          </small>
        </b>
      ) : (
        <Foreign className="block pl-4" of={vault} />
      ),
  },
  {
    id: "requests",
    head: words.byRequests,
    isFigure: true,
    rank: 2,
    cell: (line) => <Sum of={line}>{whole(line.requests)}</Sum>,
  },
  {
    id: "bytes",
    head: words.sent,
    isFigure: true,
    cell: (line) => (
      <Sum of={line}>
        <Bytes of={line.bytes} />
      </Sum>
    ),
  },
  {
    id: "uploads",
    head: words.uploads,
    isFigure: true,
    rank: 4,
    cell: (line) => <Sum of={line}>{whole(line.uploads)}</Sum>,
  },
  {
    id: "uploaded",
    head: words.uploaded,
    isFigure: true,
    rank: 4,
    cell: (line) => (
      <Sum of={line}>
        <Bytes of={line.uploadBytes} />
      </Sum>
    ),
  },
  {
    id: "stored",
    head: words.stored,
    isFigure: true,
    rank: 3,
    cell: (line) => (
      <Sum of={line}>
        <Bytes of={line.storedBytes} />
      </Sum>
    ),
  },
  {
    id: "cost",
    head: words.cost,
    isFigure: true,
    cell: (line) => <Sum of={line}>{wal(line.costFrost)}</Sum>,
  },
];

function Sum({ of, children }: { of: Line; children: React.ReactNode }) {
  return of.vaults ? <b>{children}</b> : children;
}

/** All that counts of a price: "0.1801 WAL". */
export function wal(frost: number): string {
  return `${(frost / FROST).toLocaleString("en", { maximumFractionDigits: 4 })} WAL`;
}
