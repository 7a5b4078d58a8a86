/** Table of regions with their serving nodes and load. Clicking a region filters the page by it. */

import { Link } from "@tanstack/react-router";
import type { RegionStatus } from "@wcdn/client";
import { useApiQuery } from "@/api/calls";
import { isServing } from "@/format/nodes";
import { percentQuantity, rateQuantity } from "@/format/numbers";
import { cacheHits } from "@/format/traffic";
import { Badge } from "@/ui/badge";
import { Panel } from "@/ui/panel";
import { type Column, Table } from "@/ui/table";
import { QuantityValue } from "@/ui/value";
import { DrainButton, DrainState } from "./drain";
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

interface RegionRow extends RegionSummary {
  /** Undefined until the list of regions has loaded. */
  status: RegionStatus | undefined;
  /** Whether no other region is serving. */
  isLast: boolean;
}

const COLUMNS: readonly Column<RegionRow>[] = [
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
    cell: ({ serving, nodes, status }) => (
      <>
        <Badge tone={serving === 0 ? "bad" : serving < nodes ? "warn" : "ok"}>
          {words.countOfTotal(serving, nodes)}
        </Badge>
        <DrainState status={status} />
      </>
    ),
  },
  {
    id: "requests",
    header: words.requests,
    isNumeric: true,
    hidePriority: 2,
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
  {
    id: "action",
    header: words.actions,
    isNumeric: true,
    cell: ({ status, isLast }) => status && <DrainButton status={status} isLast={isLast} />,
  },
];

export function RegionSummaryPanel({ rows }: { rows: readonly NodeRow[] }) {
  const statuses = useApiQuery("listRegions", {}, { pollSeconds: 10 }).data?.items ?? [];
  const drained = statuses.filter(({ state }) => state === "drained").map(({ region }) => region);
  const regions = summarizeRegions(rows, drained).map((summary): RegionRow => {
    const status = statuses.find(({ region }) => region === summary.name);
    const isLast = !statuses.some((other) => other !== status && other.state === "serving");
    return { ...summary, status, isLast };
  });
  if (regions.length < 2 && drained.length === 0) return null;
  return (
    <Panel title={words.regions}>
      <Table label={words.regions} items={regions} columns={COLUMNS} getId={({ name }) => name} />
    </Panel>
  );
}

/** Aggregates node metrics by region, sorted by name. `extra` adds regions that may have no nodes. */
export function summarizeRegions(rows: readonly NodeRow[], extra: string[] = []): RegionSummary[] {
  const names = [...new Set([...rows.map(({ node }) => node.region), ...extra])].sort();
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
