/** Table of nodes with their status, event lag and load. */

import { Link } from "@tanstack/react-router";
import type { LiveNode, Node } from "@wcdn/client";
import { useMemo } from "react";
import { isUnreachable } from "@/format/nodes";
import { formatInteger, percentQuantity, rateQuantity } from "@/format/numbers";
import { hitRate } from "@/format/traffic";
import { Badge } from "@/ui/badge";
import { cn } from "@/ui/classes";
import { type Column, DataTable } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { QuantityValue } from "@/ui/value";
import { CordonButton } from "./cordon";
import { describeNodeState, versionCounts } from "./node-state";
import { words } from "./words";

export interface NodeRow {
  node: Node;
  /** The node's metrics for the last second, if it reported any. */
  live: LiveNode | undefined;
  lag: number | undefined;
}

interface Props {
  rows: readonly NodeRow[];
  openId: string | undefined;
  open: (node: string) => void;
  cordon: (node: Node) => void;
}

/** CPU utilization at which viewers notice a slowdown. */
const CPU_WARNING_THRESHOLD = 0.85;

const ratioOrZero = (part: number, all: number) => (all > 0 ? part / all : 0);

export function NodesTable({ rows, openId, open, cordon }: Props) {
  const [common] = versionCounts(rows.map(({ node }) => node))[0] ?? [];
  const columns = useMemo(
    (): Column<NodeRow>[] => [
      {
        id: "node",
        header: words.node,
        sortKey: ({ node }) => node.node,
        cell: ({ node: { node } }) => (
          <Link to="/nodes" search={{ node }} resetScroll={false} className="link font-medium">
            {node}
          </Link>
        ),
      },
      {
        id: "state",
        header: words.state,
        sortKey: ({ node }) => describeNodeState(node).name,
        cell: ({ node }) => <NodeStateCell node={node} />,
      },
      {
        id: "region",
        header: words.region,
        hidePriority: 3,
        sortKey: ({ node }) => node.region,
        cell: ({ node }) => node.region,
      },
      {
        id: "behind",
        header: words.lag,
        isNumeric: true,
        hidePriority: 2,
        sortKey: (row) => row.lag ?? Number.MAX_SAFE_INTEGER,
        cell: (row) => (row.lag === undefined ? "–" : formatInteger(row.lag)),
      },
      {
        id: "requests",
        header: words.requests,
        isNumeric: true,
        hidePriority: 2,
        sortKey: ({ live }) => live?.figures.requests ?? -1,
        cell: ({ live }) =>
          live ? <QuantityValue value={rateQuantity(live.figures.requests)} /> : "–",
      },
      {
        id: "hits",
        header: words.hits,
        isNumeric: true,
        hidePriority: 4,
        sortKey: ({ live }) => (live && hitRate(live.figures)) ?? -1,
        cell: ({ live }) => <PercentageCell value={live && hitRate(live.figures)} />,
      },
      {
        id: "cpu",
        header: words.cpu,
        isNumeric: true,
        hidePriority: 3,
        sortKey: ({ live }) => live?.load.cpu ?? -1,
        cell: ({ live }) => (
          <PercentageCell value={live && live.load.cpu / 1_000} warnFrom={CPU_WARNING_THRESHOLD} />
        ),
      },
      {
        id: "cache",
        header: words.cache,
        isNumeric: true,
        hidePriority: 4,
        sortKey: ({ live }) =>
          live ? ratioOrZero(live.load.cacheBytes, live.load.cacheLimitBytes) : -1,
        cell: ({ live }) => (
          <PercentageCell
            value={live && ratioOrZero(live.load.cacheBytes, live.load.cacheLimitBytes)}
          />
        ),
      },
      {
        id: "diskCache",
        header: words.diskCache,
        isNumeric: true,
        hidePriority: 4,
        sortKey: ({ node: { diskCache } }) =>
          diskCache ? ratioOrZero(diskCache.usedBytes, diskCache.capacityBytes) : -1,
        cell: ({ node }) => <DiskCacheCell disk={node.diskCache} />,
      },
      {
        id: "version",
        header: words.version,
        isNumeric: true,
        hidePriority: 4,
        sortKey: ({ node }) => node.version,
        cell: ({ node: { version } }) => (
          <span className={cn(version !== common && "font-semibold")}>{version}</span>
        ),
      },
      {
        id: "action",
        header: "",
        isNumeric: true,
        hidePriority: 2,
        cell: ({ node }) => <CordonButton node={node} onRequestConfirm={cordon} />,
      },
    ],
    [common, cordon],
  );
  return (
    <DataTable
      label={words.nodes}
      items={rows}
      columns={columns}
      getId={({ node }) => node.node}
      needsAttention={({ node }) => isUnreachable(node) || node.cordoned}
      sortedBy={{ id: "node" }}
      open={({ node }) => open(node.node)}
      openId={openId}
    />
  );
}

/** Shows a node's status badge and its cordon reason, if any. */
export function NodeStateCell({ node }: { node: Node }) {
  const { tone, name } = describeNodeState(node);
  return (
    <>
      <Badge tone={tone}>{name}</Badge>
      {node.cordonReason && (
        <small className="line-clamp-2 max-w-[44ch] text-xs break-words text-muted-foreground">
          <UntrustedText text={node.cordonReason} />
        </small>
      )}
    </>
  );
}

/** Shows the usage of a disk cache that is ready, and the state of any other. */
export function DiskCacheCell({ disk }: { disk: Node["diskCache"] }) {
  if (!disk) return "–";
  if (disk.state === "ready") {
    return <PercentageCell value={ratioOrZero(disk.usedBytes, disk.capacityBytes)} />;
  }
  if (disk.state === "loading") return <Badge>{disk.state}</Badge>;
  return <Badge tone="warn">{disk.state}</Badge>;
}

function PercentageCell({
  value,
  warnFrom = Infinity,
}: {
  value: number | null | undefined;
  warnFrom?: number;
}) {
  if (value == null) return "–";
  return (
    <span className={cn(value >= warnFrom && "font-semibold text-warn")}>
      <QuantityValue value={percentQuantity(value)} />
    </span>
  );
}
