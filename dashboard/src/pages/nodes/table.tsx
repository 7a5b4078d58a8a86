/** Table of nodes with their status, event lag and load. */

import { Link } from "@tanstack/react-router";
import type { LiveNode, Node } from "@wcdn/client";
import { useMemo } from "react";
import { isUnreachable } from "@/format/nodes";
import { formatInteger, percent, rate } from "@/format/numbers";
import { hitRate } from "@/format/traffic";
import { Badge } from "@/ui/badge";
import { cn } from "@/ui/classes";
import { type Column, DataTable } from "@/ui/data-table";
import { Value } from "@/ui/figure";
import { UntrustedText } from "@/ui/untrusted-text";
import { CordonButton } from "./cordon";
import { describeNodeState, versionCounts } from "./node-state";
import { words } from "./words";

export interface NodeRow {
  node: Node;
  /** The node's metrics for the last second, if it reported any. */
  live: LiveNode | undefined;
  behind: number | undefined;
}

interface Props {
  rows: readonly NodeRow[];
  openId: string | undefined;
  open: (node: string) => void;
  cordon: (node: Node) => void;
}

/** CPU utilization at which viewers notice a slowdown. */
const CPU_WARNING_THRESHOLD = 0.85;

const ratio = (part: number, all: number) => (all > 0 ? part / all : 0);

export function NodesTable({ rows, openId, open, cordon }: Props) {
  const [common] = versionCounts(rows.map(({ node }) => node))[0] ?? [];
  const columns = useMemo(
    (): Column<NodeRow>[] => [
      {
        id: "node",
        head: words.node,
        sort: ({ node }) => node.node,
        cell: ({ node: { node } }) => (
          <Link to="/nodes" search={{ node }} resetScroll={false} className="link font-medium">
            {node}
          </Link>
        ),
      },
      {
        id: "state",
        head: words.state,
        sort: ({ node }) => describeNodeState(node).name,
        cell: ({ node }) => <NodeState node={node} />,
      },
      {
        id: "region",
        head: words.region,
        rank: 3,
        sort: ({ node }) => node.region,
        cell: ({ node }) => node.region,
      },
      {
        id: "behind",
        head: words.behind,
        isFigure: true,
        rank: 2,
        sort: (row) => row.behind ?? Number.MAX_SAFE_INTEGER,
        cell: (row) => (row.behind === undefined ? "–" : formatInteger(row.behind)),
      },
      {
        id: "requests",
        head: words.requests,
        isFigure: true,
        rank: 2,
        sort: ({ live }) => live?.figures.requests ?? -1,
        cell: ({ live }) => (live ? <Value of={rate(live.figures.requests)} /> : "–"),
      },
      {
        id: "hits",
        head: words.hits,
        isFigure: true,
        rank: 4,
        sort: ({ live }) => (live && hitRate(live.figures)) ?? -1,
        cell: ({ live }) => <Percentage of={live && hitRate(live.figures)} />,
      },
      {
        id: "cpu",
        head: words.cpu,
        isFigure: true,
        rank: 3,
        sort: ({ live }) => live?.load.cpu ?? -1,
        cell: ({ live }) => (
          <Percentage of={live && live.load.cpu / 1_000} warnFrom={CPU_WARNING_THRESHOLD} />
        ),
      },
      {
        id: "cache",
        head: words.cache,
        isFigure: true,
        rank: 4,
        sort: ({ live }) => (live ? ratio(live.load.cacheBytes, live.load.cacheLimitBytes) : -1),
        cell: ({ live }) => (
          <Percentage of={live && ratio(live.load.cacheBytes, live.load.cacheLimitBytes)} />
        ),
      },
      {
        id: "version",
        head: words.version,
        isFigure: true,
        rank: 4,
        sort: ({ node }) => node.version,
        cell: ({ node: { version } }) => (
          <span className={cn(version !== common && "font-semibold")}>{version}</span>
        ),
      },
      {
        id: "action",
        head: "",
        isFigure: true,
        rank: 2,
        cell: ({ node }) => <CordonButton node={node} ask={cordon} kind="bare" />,
      },
    ],
    [common, cordon],
  );
  return (
    <DataTable
      label={words.nodes}
      items={rows}
      columns={columns}
      idOf={({ node }) => node.node}
      isUrgent={({ node }) => isUnreachable(node) || node.cordoned}
      sortedBy={{ id: "node" }}
      open={({ node }) => open(node.node)}
      openId={openId}
    />
  );
}

/** Shows a node's status badge and its cordon reason, if any. */
export function NodeState({ node }: { node: Node }) {
  const { tone, name } = describeNodeState(node);
  return (
    <>
      <Badge tone={tone}>{name}</Badge>
      {node.cordonReason && (
        <small className="line-clamp-2 max-w-[44ch] text-xs break-words text-muted-foreground">
          <UntrustedText of={node.cordonReason} />
        </small>
      )}
    </>
  );
}

function Percentage({
  of,
  warnFrom = Infinity,
}: {
  of: number | null | undefined;
  warnFrom?: number;
}) {
  if (of == null) return "–";
  return (
    <span className={cn(of >= warnFrom && "font-semibold text-warn")}>
      <Value of={percent(of)} />
    </span>
  );
}
