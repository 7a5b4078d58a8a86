/** Table that compares the same metrics across regions. */

import { Link } from "@tanstack/react-router";
import type { Traffic } from "@wcdn/client";
import { useMemo } from "react";
import { useApiQuery } from "@/api/calls";
import { useTrafficQueries } from "@/api/traffic";
import { formatMetricDelta } from "@/format/change";
import { cn } from "@/ui/classes";
import { Panel } from "@/ui/panel";
import { Skeleton } from "@/ui/state-view";
import { type Column, Table } from "@/ui/table";
import { QuantityValue } from "@/ui/value";
import { METRICS, type MetricDefinition, type MetricName } from "./metrics";
import { words } from "./words";

interface RegionRow {
  name: string;
  traffic: Traffic | undefined;
}

/** Maximum number of regions to compare. More are hard to scan, and each costs a request. */
const MAX_COMPARED_REGIONS = 24;

const METRIC_COLUMNS: readonly (readonly [measure: MetricName, rank?: 2 | 3 | 4])[] = [
  ["requests"],
  ["bytes", 4],
  ["hits", 2],
  ["p95"],
  ["errors", 3],
];

export function RegionTrafficPanel({ from }: { from: string }) {
  const top = useApiQuery("listTop", { kind: "region", from, limit: MAX_COMPARED_REGIONS });
  const names = useMemo(() => (top.data?.items ?? []).map(({ name }) => name).sort(), [top.data]);
  const traffic = useTrafficQueries(names.map((region) => ({ region })));
  if (names.length < 2) return null;
  const regions = names.map((name, index): RegionRow => ({ name, traffic: traffic[index]?.data }));
  return (
    <Panel title={words.regions} note={words.regionsNote}>
      <Table label={words.regions} items={regions} columns={COLUMNS} getId={({ name }) => name} />
    </Panel>
  );
}

const COLUMNS: readonly Column<RegionRow>[] = [
  {
    id: "region",
    header: words.region,
    cell: ({ name }) => (
      <Link
        to="/analytics"
        search={(search) => ({ ...search, region: name })}
        className="link font-medium"
      >
        {name}
      </Link>
    ),
  },
  ...METRIC_COLUMNS.map(([name, rank]) => ({
    id: name,
    header: words.metrics[name],
    isNumeric: true,
    ...(rank && { hidePriority: rank }),
    cell: ({ traffic }: RegionRow) =>
      traffic ? <MetricCell traffic={traffic} metricName={name} /> : <Skeleton className="w-10" />,
  })),
];

function MetricCell({ traffic, metricName }: { traffic: Traffic; metricName: MetricName }) {
  const { getValue, format, kind, isDegraded }: MetricDefinition = METRICS[metricName];
  const seconds = Math.max(1, traffic.points.length * traffic.stepS);
  const [now, before] = [getValue(traffic.total, seconds), getValue(traffic.before, seconds)];
  if (now === null) return "–";
  const isBad = before !== null && isDegraded?.(now, before) === true;
  return (
    <>
      <small className="mr-2 text-xs text-muted-foreground @max-[860px]:hidden">
        {formatMetricDelta(now, before, kind, format)}
      </small>
      <span className={cn(isBad && "font-semibold text-warn")}>
        <QuantityValue value={format(now)} />
      </span>
    </>
  );
}
