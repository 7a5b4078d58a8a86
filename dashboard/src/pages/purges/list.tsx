/** Purge history, newest first, with each purge's progress. */

import type { AuditEntry } from "@wcdn/client";
import { Eraser } from "lucide-react";
import type { RequestError } from "@/api/calls";
import { formatInteger, micros } from "@/format/numbers";
import { Badge } from "@/ui/badge";
import { Id } from "@/ui/copy";
import { type Column, DataTable } from "@/ui/data-table";
import { Time, Value } from "@/ui/figure";
import { Panel } from "@/ui/panel";
import { EmptyState, Skeleton, StateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import type { PurgeSummary } from "./audit-entry";
import { slowestUs, unappliedNodes, useReceipt } from "./receipt";
import { words } from "./words";

export type Purge = AuditEntry & { asked: PurgeSummary };

const COLUMNS: readonly Column<Purge>[] = [
  {
    id: "what",
    head: words.what,
    cell: ({ asked }) => <UntrustedText fit="lines" of={asked.what} none="–" />,
  },
  {
    id: "id",
    head: words.id,
    rank: 3,
    cell: ({ asked }) => asked.change && <Id of={asked.change} />,
  },
  {
    id: "by",
    head: words.by,
    width: "9rem",
    rank: 2,
    cell: ({ keyName }) => <UntrustedText fit="lines" of={keyName} none="–" />,
  },
  { id: "when", head: words.when, cell: ({ at }) => <Time at={at} /> },
  {
    id: "nodes",
    head: words.nodes,
    isFigure: true,
    cell: ({ asked }) => <AppliedCount id={asked.change} />,
  },
  {
    id: "took",
    head: words.took,
    isFigure: true,
    rank: 2,
    cell: ({ asked }) => <PurgeDuration id={asked.change} />,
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
  purges: Purge[] | undefined;
  open: (id: string) => void;
  openId: string | undefined;
}

export function PurgeList({ log, purges, open, openId }: Props) {
  const openRow = purges?.find(({ asked }) => asked.change === openId);
  const query = { data: purges, error: log.error, refetch: log.refetch };
  return (
    <Panel title={words.purges}>
      <StateView
        query={query}
        what={words.thePurges}
        empty={(all) => all.length === 0 && <NoPurges />}
      >
        {(purges) => (
          <DataTable
            label={words.purges}
            items={purges}
            columns={COLUMNS}
            idOf={({ seq }) => String(seq)}
            open={({ asked }) => asked.change && open(asked.change)}
            openId={openRow && String(openRow.seq)}
            more={log}
          />
        )}
      </StateView>
    </Panel>
  );
}

function NoPurges() {
  return (
    <EmptyState icon={Eraser} title={words.none} line="wcdn purge ID --wait">
      {words.noneDetail}
    </EmptyState>
  );
}

function AppliedCount({ id }: { id: string | undefined }) {
  const { data, error } = useReceipt(id);
  if (!id || error) return <span className="text-muted-foreground">{words.unknown}</span>;
  if (!data) return <Skeleton className="w-10" />;
  const all = data.nodes.length;
  const isLate = data.settled && !data.complete;
  return (
    <Badge tone={isLate ? "warn" : "ok"}>
      {formatInteger(all - unappliedNodes(data).length)}/{formatInteger(all)}
    </Badge>
  );
}

function PurgeDuration({ id }: { id: string | undefined }) {
  const { data } = useReceipt(id);
  if (!data) return null;
  if (!data.complete) return <span className="text-muted-foreground">{words.open}</span>;
  const slowest = slowestUs(data);
  return slowest === null ? "–" : <Value of={micros(slowest)} />;
}
