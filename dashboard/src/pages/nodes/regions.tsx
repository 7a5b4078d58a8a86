/** Table of regions with their serving nodes and load. Clicking a region filters the page by it. */

import { Link } from "@tanstack/react-router";
import { isServing } from "@/format/nodes";
import { percent, rate } from "@/format/numbers";
import { Badge } from "@/ui/badge";
import { Value } from "@/ui/figure";
import { Panel } from "@/ui/panel";
import { type Column, Table } from "@/ui/table";
import type { NodeRow } from "./table";
import { words } from "./words";

interface Region {
  name: string;
  nodes: number;
  taking: number;
  requests: number | undefined;
  hits: number | null;
  /** Average CPU utilization, or undefined if no node in the region has reported. */
  cpu: number | undefined;
}

const COLUMNS: readonly Column<Region>[] = [
  {
    id: "region",
    head: words.region,
    cell: ({ name }) => (
      <Link to="/nodes" search={{ region: name }} className="link font-medium">
        {name}
      </Link>
    ),
  },
  {
    id: "taking",
    head: words.taking,
    cell: ({ taking, nodes }) => (
      <Badge tone={taking === 0 ? "bad" : taking < nodes ? "warn" : "ok"}>
        {words.ofAll(taking, nodes)}
      </Badge>
    ),
  },
  {
    id: "requests",
    head: words.requests,
    isFigure: true,
    cell: ({ requests }) => (requests === undefined ? "–" : <Value of={rate(requests)} />),
  },
  {
    id: "hits",
    head: words.hits,
    isFigure: true,
    rank: 2,
    cell: ({ hits }) => (hits === null ? "–" : <Value of={percent(hits)} />),
  },
  {
    id: "cpu",
    head: words.cpu,
    isFigure: true,
    rank: 2,
    cell: ({ cpu }) => (cpu === undefined ? "–" : <Value of={percent(cpu)} />),
  },
];

export function Regions({ rows }: { rows: readonly NodeRow[] }) {
  const regions = summarizeRegions(rows);
  if (regions.length < 2) return null;
  return (
    <Panel title={words.regions}>
      <Table label={words.regions} items={regions} columns={COLUMNS} idOf={({ name }) => name} />
    </Panel>
  );
}

/** Aggregates node metrics by region, sorted by region name. */
export function summarizeRegions(rows: readonly NodeRow[]): Region[] {
  const names = [...new Set(rows.map(({ node }) => node.region))].sort();
  return names.map((name) => {
    const own = rows.filter(({ node }) => node.region === name);
    const live = own.flatMap((row) => row.live ?? []);
    const sum = (of: (it: (typeof live)[number]) => number) =>
      live.reduce((total, it) => total + of(it), 0);
    const found = sum(({ figures }) => figures.memoryHits + figures.redisHits);
    const looked = found + sum(({ figures }) => figures.misses);
    const hasTold = live.length > 0;
    return {
      name,
      nodes: own.length,
      taking: own.filter(({ node }) => isServing(node)).length,
      requests: hasTold ? sum((it) => it.figures.requests) : undefined,
      hits: looked > 0 ? found / looked : null,
      cpu: hasTold ? sum((it) => it.load.cpu) / live.length / 1_000 : undefined,
    };
  });
}
