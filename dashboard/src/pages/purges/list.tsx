/** Purge history, newest first, with each purge's progress. */

import type { AuditEntry } from "@wcdn/client";
import { Eraser } from "lucide-react";
import type { RequestError } from "@/api/calls";
import { formatInteger, microsQuantity } from "@/format/numbers";
import { Badge } from "@/ui/badge";
import { CopyableId } from "@/ui/copy";
import { type Column, DataTable } from "@/ui/data-table";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView, Skeleton } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp, QuantityValue } from "@/ui/value";
import type { PurgeSummary } from "./audit-entry";
import { slowestApplyTimeUs, unappliedNodes, useReceipt } from "./receipt";
import { words } from "./words";

export type PurgeAuditEntry = AuditEntry & { purge: PurgeSummary };

const COLUMNS: readonly Column<PurgeAuditEntry>[] = [
  {
    id: "what",
    header: words.target,
    cell: ({ purge }) => (
      <UntrustedText truncate="lines" text={purge.targetLabel} placeholder="–" />
    ),
  },
  {
    id: "id",
    header: words.id,
    hidePriority: 3,
    cell: ({ purge }) => purge.change && <CopyableId value={purge.change} />,
  },
  {
    id: "by",
    header: words.requestedBy,
    width: "9rem",
    hidePriority: 2,
    cell: ({ keyName }) => <UntrustedText truncate="lines" text={keyName} placeholder="–" />,
  },
  { id: "when", header: words.time, cell: ({ at }) => <FormattedTimestamp at={at} /> },
  {
    id: "nodes",
    header: words.nodes,
    isNumeric: true,
    cell: ({ purge }) => <AppliedNodeCount id={purge.change} />,
  },
  {
    id: "took",
    header: words.duration,
    isNumeric: true,
    hidePriority: 2,
    cell: ({ purge }) => <PurgeDuration id={purge.change} />,
  },
];

interface Props {
  log: {
    error: RequestError | null;
    refetch: () => unknown;
    hasNextPage: boolean;
    isFetchingNextPage: boolean;
    fetchNextPage: () => unknown;
  };
  purges: PurgeAuditEntry[] | undefined;
  open: (id: string) => void;
  openId: string | undefined;
}

export function PurgeList({ log, purges, open, openId }: Props) {
  const openRow = purges?.find(({ purge }) => purge.change === openId);
  const query = { data: purges, error: log.error, refetch: log.refetch };
  return (
    <Panel title={words.purges}>
      <QueryStateView
        query={query}
        resourceName={words.purgesNoun}
        empty={(all) => all.length === 0 && <NoPurges />}
      >
        {(purges) => (
          <DataTable
            label={words.purges}
            items={purges}
            columns={COLUMNS}
            getId={({ seq }) => String(seq)}
            open={({ purge }) => purge.change && open(purge.change)}
            openId={openRow && String(openRow.seq)}
            pagination={log}
          />
        )}
      </QueryStateView>
    </Panel>
  );
}

function NoPurges() {
  return (
    <EmptyState icon={Eraser} title={words.none} command="wcdn purge ID --wait">
      {words.noneDetail}
    </EmptyState>
  );
}

function AppliedNodeCount({ id }: { id: string | undefined }) {
  const { data, error } = useReceipt(id);
  if (!id || error) return <span className="text-muted-foreground">{words.unknown}</span>;
  if (!data) return <Skeleton className="w-10" />;
  const all = data.nodes.length;
  const isIncomplete = data.settled && !data.complete;
  return (
    <Badge tone={isIncomplete ? "warn" : "ok"}>
      {formatInteger(all - unappliedNodes(data).length)}/{formatInteger(all)}
    </Badge>
  );
}

function PurgeDuration({ id }: { id: string | undefined }) {
  const { data } = useReceipt(id);
  if (!data) return null;
  if (!data.complete) return <span className="text-muted-foreground">{words.incomplete}</span>;
  const slowest = slowestApplyTimeUs(data);
  return slowest === null ? "–" : <QuantityValue value={microsQuantity(slowest)} />;
}
