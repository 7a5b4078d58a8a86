/** Table of regions with their serving nodes and load. Clicking a region filters the page by it. */

import { Link } from "@tanstack/react-router";
import { isServing } from "@/format/nodes";
import { percentQuantity, rateQuantity } from "@/format/numbers";
import { cacheHits } from "@/format/traffic";
import { Badge } from "@/ui/badge";
import { Panel } from "@/ui/panel";
import { type Column, Table } from "@/ui/table";
import { QuantityValue } from "@/ui/value";
import type { NodeRow } from "./table";
import { words } from "./words";

interface RegionSummary {
  name: string;
  nodes: number;
  serving: number;
  requests: number | undefined;
  hits: number | null;
  /** Average CPU utilization, or undefined if no node in the region has reported. */
  cpu: number | undefined;
}

const COLUMNS: readonly Column<RegionSummary>[] = [
  {
    id: "region",
    header: words.region,
    cell: ({ name }) => (
      <Link to="/nodes" search={{ region: name }} className="link font-medium">
        {name}
      </Link>
    ),
  },
  {
    id: "taking",
    header: words.serving,
    cell: ({ serving, nodes }) => (
      <Badge tone={serving === 0 ? "bad" : serving < nodes ? "warn" : "ok"}>
        {words.countOfTotal(serving, nodes)}
      </Badge>
    ),
  },
  {
    id: "requests",
    header: words.requests,
    isNumeric: true,
    cell: ({ requests }) =>
      requests === undefined ? "–" : <QuantityValue value={rateQuantity(requests)} />,
  },
  {
    id: "hits",
    header: words.hits,
    isNumeric: true,
    hidePriority: 2,
    cell: ({ hits }) => (hits === null ? "–" : <QuantityValue value={percentQuantity(hits)} />),
  },
  {
    id: "cpu",
    header: words.cpu,
    isNumeric: true,
    hidePriority: 2,
    cell: ({ cpu }) => (cpu === undefined ? "–" : <QuantityValue value={percentQuantity(cpu)} />),
  },
];

export function RegionSummaryPanel({ rows }: { rows: readonly NodeRow[] }) {
  const regions = summarizeRegions(rows);
  if (regions.length < 2) return null;
  return (
    <Panel title={words.regions}>
      <Table label={words.regions} items={regions} columns={COLUMNS} getId={({ name }) => name} />
    </Panel>
  );
}

/** Aggregates node metrics by region, sorted by region name. */
export function summarizeRegions(rows: readonly NodeRow[]): RegionSummary[] {
  const names = [...new Set(rows.map(({ node }) => node.region))].sort();
  return names.map((name) => {
    const regionRows = rows.filter(({ node }) => node.region === name);
    const live = regionRows.flatMap((row) => row.live ?? []);
    const sum = (getValue: (node: (typeof live)[number]) => number) =>
      live.reduce((total, node) => total + getValue(node), 0);
    const hits = sum(({ figures }) => cacheHits(figures));
    const lookups = hits + sum(({ figures }) => figures.misses);
    const hasReports = live.length > 0;
    return {
      name,
      nodes: regionRows.length,
      serving: regionRows.filter(({ node }) => isServing(node)).length,
      requests: hasReports ? sum((node) => node.figures.requests) : undefined,
      hits: lookups > 0 ? hits / lookups : null,
      cpu: hasReports ? sum((node) => node.load.cpu) / live.length / 1_000 : undefined,
    };
  });
}
