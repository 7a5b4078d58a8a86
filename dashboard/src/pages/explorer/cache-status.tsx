/** Panel with a blob's cache status on each node, grouped by region. */

import { Link } from "@tanstack/react-router";
import type { Explanation, NodeHolding } from "@wcdn/client";
import { CircleDashed } from "lucide-react";
import { useViewFilter } from "@/api/view";
import { Badge } from "@/ui/badge";
import { cn } from "@/ui/classes";
import { Panel } from "@/ui/panel";
import { hasCachedCopy, summarizeCache } from "./cache-summary";
import { words } from "./words";

/** Maximum number of nodes listed per region. The rest are only counted. */
const MAX_NODES_SHOWN = 8;

export function CacheStatus({ explanation }: { explanation: Explanation }) {
  const { region } = useViewFilter();
  const nodes = explanation.nodes.filter((node) => !region || node.region === region);
  const regions = [...new Set(nodes.map((node) => node.region))].sort();
  const { inMemory, onDisk } = summarizeCache({ nodes });
  return (
    <Panel title={words.cacheStatus} note={words.cacheStatusNote(inMemory, onDisk, nodes.length)}>
      <div className="grid grid-cols-[repeat(auto-fit,minmax(150px,1fr))] gap-px overflow-hidden rounded-b-md *:shadow-[0_0_0_1px_var(--border)]">
        {regions.map((name) => (
          <RegionCacheStatus
            key={name}
            name={name}
            nodes={nodes.filter((node) => node.region === name)}
          />
        ))}
      </div>
    </Panel>
  );
}

function RegionCacheStatus({ name, nodes }: { name: string; nodes: NodeHolding[] }) {
  const visible = [...nodes]
    .sort((a, b) => nodeSortKey(a) - nodeSortKey(b))
    .slice(0, MAX_NODES_SHOWN);
  const hasRedis = nodes.some(({ holding }) => holding?.tier === "redis");
  return (
    <section aria-label={name} className="bg-card px-4 py-2.5 max-sm:px-3">
      <h3 className="flex items-baseline justify-between gap-2 text-sm">
        {name}
        {hasRedis && <Badge className="text-xs font-normal">{words.inRedis}</Badge>}
      </h3>
      <ul className="mt-1.5 grid gap-1">
        {visible.map((node) => (
          <NodeCacheListItem key={node.node} node={node} />
        ))}
      </ul>
      {nodes.length > visible.length && (
        <p className="mt-1.5 text-xs text-muted-foreground">
          {words.others(nodes.length - visible.length)}
        </p>
      )}
    </section>
  );
}

/** Returns a sort key: nodes with the blob in memory first, then on disk, then nodes with a problem. */
function nodeSortKey(node: NodeHolding): number {
  if (node.holding?.tier === "memory") return -1;
  if (node.holding?.tier === "disk") return 0;
  if (node.unanswered || describePinProblem(node)) return 1;
  return node.holding?.tier ? 2 : 3;
}

function describePinProblem({ pin }: NodeHolding): string | undefined {
  return pin ? words.pinProblems[pin.keeping] : undefined;
}

function NodeCacheListItem({ node }: { node: NodeHolding }) {
  const isFilling = node.holding?.tier === "filling";
  return (
    <li
      className={cn(
        "min-w-0 border-l-[3px] pl-2",
        hasCachedCopy(node) && node.holding?.tier === "memory" && "border-chart-1",
        node.holding?.tier === "disk" && "border-chart-1",
        isFilling && "border-dotted border-chart-1",
        (node.unanswered || describePinProblem(node)) && "border-dashed border-warn-line",
      )}
    >
      <Link to="/nodes" search={{ node: node.node }} className="block truncate hover:underline">
        {node.node}
      </Link>
      <NodeCacheState node={node} />
    </li>
  );
}

function NodeCacheState({ node }: { node: NodeHolding }) {
  const { cacheStates } = words;
  const { holding, unanswered, pin } = node;
  const small = "text-xs whitespace-normal";
  if (unanswered) {
    return (
      <span title={unanswered}>
        <Badge tone="warn" className={small}>
          {cacheStates.unanswered}
        </Badge>
      </span>
    );
  }
  const problem = describePinProblem(node);
  if (problem) {
    return (
      <span title={pin?.reason ?? undefined}>
        <Badge tone="warn" className={small}>
          {problem}
        </Badge>
      </span>
    );
  }
  switch (holding?.tier) {
    case "memory":
    case "disk":
      return (
        <Badge className={small}>
          {holding.partial ? cacheStates.partial : cacheStates[holding.tier]}
          {holding.verified && `, ${words.verified[holding.verified] ?? holding.verified}`}
        </Badge>
      );
    case "filling":
      return (
        <Badge icon={CircleDashed} className={small}>
          {cacheStates.filling}
        </Badge>
      );
    case "redis":
      return <span className="text-xs text-muted-foreground">{cacheStates.redis}</span>;
    default:
      return <span className="text-xs text-muted-foreground">{cacheStates.none}</span>;
  }
}
