/** Panel that probes one edge per region, and shows the request's path through the cache tiers. */

import type { Node } from "@wcdn/client";
import { RotateCw, Route } from "lucide-react";
import { useState } from "react";
import { useViewFilter } from "@/api/view";
import { microsQuantity } from "@/format/numbers";
import { appendTimeZone, formatTimeOfDay } from "@/format/times";
import { Badge } from "@/ui/badge";
import { Button } from "@/ui/button";
import { Panel } from "@/ui/panel";
import { EmptyState, Skeleton } from "@/ui/state-view";
import { QuantityValue } from "@/ui/value";
import { CACHE_TIERS, edgeUrlForPath, type ProbeResult, probeEdge } from "./edges";
import { CacheHopCell } from "./hop";
import { ProbeResponseViewer } from "./probe-response";
import { words } from "./words";

interface Props {
  /** Nodes that receive traffic. */
  nodes: readonly Node[];
  /** URL path to request from each edge. */
  path: string;
}

export function EdgeProbePanel({ nodes, path }: Props) {
  const { region } = useViewFilter();
  const [results, setResults] = useState<Record<string, ProbeResult>>({});
  const [at, setAt] = useState<Date>();
  const probedNodes = firstNodePerRegion(nodes.filter((node) => !region || node.region === region));
  const run = () => {
    setAt(new Date());
    setResults({});
    for (const node of probedNodes) {
      const url = edgeUrlForPath(node, path);
      if (!url) continue;
      void probeEdge(node, url).then((result) =>
        setResults((all) => ({ ...all, [node.region]: result })),
      );
    }
  };
  const done = probedNodes.flatMap((node) => results[node.region] ?? []);
  return (
    <>
      <Panel
        title={words.path}
        note={
          at
            ? `${words.pathNote}, ${appendTimeZone(formatTimeOfDay(at, { seconds: true }))}`
            : words.pathNote
        }
        aside={
          at && (
            <Button onClick={run} disabled={done.length < probedNodes.length}>
              <RotateCw /> {words.testAgain}
            </Button>
          )
        }
      >
        {at ? (
          <RequestPathTable probedNodes={probedNodes} results={results} />
        ) : (
          <EmptyState
            icon={Route}
            title={words.untested}
            actions={<Button onClick={run}>{words.test(probedNodes.length)}</Button>}
          >
            {words.untestedDetail}
          </EmptyState>
        )}
      </Panel>
      {done.length > 0 && <ProbeResponseViewer results={done} />}
    </>
  );
}

function firstNodePerRegion(nodes: readonly Node[]): Node[] {
  const regions = [...new Set(nodes.map((node) => node.region))];
  return regions.flatMap((region) => nodes.find((node) => node.region === region) ?? []);
}

interface TableProps {
  probedNodes: readonly Node[];
  results: Record<string, ProbeResult>;
}

const CELL_CLASS = "h-row px-3 py-1 @max-[480px]:px-1.5";

function RequestPathTable({ probedNodes, results }: TableProps) {
  const head = `${CELL_CLASS} h-7 text-xs font-medium text-muted-foreground`;
  return (
    <table className="w-full border-collapse" aria-label={words.path}>
      <thead>
        <tr>
          <th className={`${head} pl-4! text-left max-sm:pl-3!`}>{words.region}</th>
          {CACHE_TIERS.map((tier) => (
            <th key={tier} className={`${head} w-[10%] px-0!`}>
              {words.tiers[tier]}
            </th>
          ))}
          <th className={`${head} text-left @max-[560px]:hidden`}>{words.node}</th>
          <th className={`${head} pr-4! text-right max-sm:pr-3!`}>{words.edgeTime}</th>
        </tr>
      </thead>
      <tbody>
        {probedNodes.map(({ node, region }) => (
          <tr key={region} className="border-t">
            <th scope="row" className={`${CELL_CLASS} pl-4! text-left font-medium max-sm:pl-3!`}>
              {region}
            </th>
            <ProbeResultCells result={results[region]} />
            <td className={`${CELL_CLASS} @max-[560px]:hidden`}>{node}</td>
            <td className={`${CELL_CLASS} pr-4! text-right max-sm:pr-3!`}>
              <EdgeDurationValue result={results[region]} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function ProbeResultCells({ result }: { result: ProbeResult | undefined }) {
  if (result?.tier) {
    const reached = CACHE_TIERS.indexOf(result.tier);
    return CACHE_TIERS.map((tier, index) => (
      <CacheHopCell
        key={tier}
        state={index < reached ? "passed" : index === reached ? "hit" : "rest"}
      />
    ));
  }
  return (
    <td colSpan={CACHE_TIERS.length} className="px-3 text-center">
      {!result && <Skeleton className="w-3/4" />}
      {result?.problem && <Badge tone="warn">{result.problem}</Badge>}
    </td>
  );
}

function EdgeDurationValue({ result }: { result: ProbeResult | undefined }) {
  if (!result) return <span className="text-muted-foreground">{words.testing}</span>;
  return result.edgeMs === undefined ? (
    "–"
  ) : (
    <QuantityValue value={microsQuantity(result.edgeMs * 1_000)} />
  );
}
