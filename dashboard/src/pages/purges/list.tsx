/** Purge history, newest first, with each purge's progress. */

import type { AuditEntry } from "@wcdn/client";
import { Eraser } from "lucide-react";
import type { RequestError } from "@/api/calls";
import { formatInteger, microsQuantity } from "@/format/numbers";
import { BlobName } from "@/pages/explorer/blob-name";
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
    width: "45%",
    cell: (entry) => <PurgeTarget entry={entry} />,
  },
  {
    id: "id",
    header: words.id,
    hidePriority: 4,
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

/** Names the first blob of a purge by ID. A purge by vault, prefix or tag shows its selector. */
function PurgeTarget({ entry: { purge, detail } }: { entry: PurgeAuditEntry }) {
  const [first] = purge.sampleIds;
  if (first && typeof detail.files !== "string")
    return <BlobName id={first} others={purge.ids - 1} />;
  return <UntrustedText truncate="lines" text={purge.targetLabel} placeholder="–" />;
}

/** Replaces the history for a key that cannot read the audit log. */
export function NoHistoryPanel({ canPurge }: { canPurge: boolean }) {
  return (
    <Panel title={words.receipt}>
      <EmptyState
        icon={Eraser}
        title={words.noReceipt}
        command={canPurge ? "wcdn purge --vault NAME --wait" : undefined}
      >
        {words.noReceiptDetail}
      </EmptyState>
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
