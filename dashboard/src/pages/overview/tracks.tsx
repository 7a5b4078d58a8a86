/** One sparkline row per region, all on the same scale. */

import { Link } from "@tanstack/react-router";
import type { Node, OriginHealth, Traffic } from "@wcdn/client";
import { memo } from "react";
import { useApiQuery } from "@/api/calls";
import { TIME_RANGES_MS, type TimeRange } from "@/api/view";
import { metricTimeSeries } from "@/format/change";
import { isServing } from "@/format/nodes";
import { formatQuantity, percentQuantity } from "@/format/numbers";
import { degradationStartIndex, type MetricName, TRAFFIC_METRICS } from "@/format/traffic";
import { Badge } from "@/ui/badge";
import { cn } from "@/ui/classes";
import { paddedRange, Sparkline } from "@/ui/spark";
import { Skeleton } from "@/ui/state-view";
import { QuantityValue } from "@/ui/value";
import { buildIncidentMarkers } from "./marks";
import { IncidentMarkerLabels, TimeAxisTicks } from "./time-axis";
import { words } from "./words";

interface Props {
  regions: readonly string[];
  nodes: readonly Node[];
  origins: readonly OriginHealth[];
  metricName: MetricName;
  range: TimeRange;
  /** Traffic for each region, undefined while loading. */
  current: readonly (Traffic | undefined)[];
  past: readonly (Traffic | undefined)[];
}

/** Metric columns in display order, each with the class that hides it in narrow panels unless it is selected. */
const COLUMNS: readonly (readonly [measure: MetricName, head: string, hideClass: string])[] = [
  ["hits", words.hits, "@max-[480px]:hidden"],
  ["p95", words.p95, "@max-[480px]:hidden"],
  ["errors", words.errors, "@max-[680px]:hidden"],
  ["requests", words.averageRequests, "@max-[680px]:hidden"],
];

export const RegionSparklineRows = memo(function RegionSparklineRows(props: Props) {
  const { regions, nodes, origins, metricName, range, current, past } = props;
  const { getValue, format } = TRAFFIC_METRICS[metricName];
  const lines = current.map((data) =>
    metricTimeSeries(data, (figures) => getValue(figures, data?.stepS ?? 1)),
  );
  const previousSeries = past.map((data) =>
    metricTimeSeries(data, (figures) => getValue(figures, data?.stepS ?? 1)),
  );
  const [min, above] = paddedRange([...lines, ...previousSeries].flat());
  // A percentage axis stops at 100%.
  const max = format === percentQuantity ? Math.min(1, above) : above;
  const until = Date.now();
  const from = until - TIME_RANGES_MS[range];
  const marks = buildIncidentMarkers(nodes, origins, from, until);
  return (
    <table className="w-full border-collapse">
      <thead>
        <tr className="text-xs text-muted-foreground">
          <th scope="col" className="w-px pl-4 text-left font-medium">
            {words.region}
          </th>
          <td className="w-3/5 p-0">
            <IncidentMarkerLabels marks={marks} />
          </td>
          {COLUMNS.map(([name, head, hideClass]) => (
            <th
              key={name}
              scope="col"
              className={cn(CELL_CLASS, "font-medium", name !== metricName && hideClass)}
            >
              {head}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {regions.map((region, index) => {
          const line = lines[index] ?? [];
          const data = current[index];
          const baseline = data ? getValue(data.before, data.stepS) : null;
          return (
            <tr key={region} className="border-t">
              <RegionCell region={region} nodes={nodes} />
              <td className="relative h-[58px] p-0">
                {marks.map((mark) => (
                  <span
                    key={mark.name}
                    className={INCIDENT_MARKER_CLASS}
                    style={{ left: `${mark.position * 100}%` }}
                  />
                ))}
                <Sparkline
                  points={line}
                  past={previousSeries[index] ?? []}
                  range={[min, max]}
                  warnFrom={degradationStartIndex(line, baseline, TRAFFIC_METRICS[metricName])}
                  className="h-[46px]"
                />
              </td>
              {COLUMNS.map(([name, , hideClass]) => (
                <td key={name} className={cn(CELL_CLASS, name !== metricName && hideClass)}>
                  {data ? (
                    <MetricTotal traffic={data} metricName={name} />
                  ) : (
                    <Skeleton className="w-10" />
                  )}
                </td>
              ))}
            </tr>
          );
        })}
      </tbody>
      <tfoot>
        <tr className="border-t text-2xs text-muted-foreground">
          <td className="pr-4 pl-4 whitespace-nowrap">
            {words.scale(formatQuantity(format(Math.max(0, min))), formatQuantity(format(max)))}
          </td>
          <td className="p-0">
            <TimeAxisTicks from={from} until={until} />
          </td>
          <td colSpan={COLUMNS.length} />
        </tr>
      </tfoot>
    </table>
  );
});

const CELL_CLASS = "px-3 text-right whitespace-nowrap last:pr-4 @max-[480px]:px-1.5";
const INCIDENT_MARKER_CLASS = "absolute inset-y-0 border-l border-dashed border-warn-line";

function RegionCell({ region, nodes }: { region: string; nodes: readonly Node[] }) {
  const regionNodes = nodes.filter((node) => node.region === region);
  const serving = regionNodes.filter(isServing).length;
  const statuses = useApiQuery("listRegions", {}, { pollSeconds: 10 }).data?.items;
  const isDrained = statuses?.find((status) => status.region === region)?.state === "drained";
  const isHealthy = serving === regionNodes.length && !isDrained;
  return (
    <th
      scope="row"
      className="w-px py-1 pr-4 pl-4 text-left whitespace-nowrap @max-[480px]:pr-2 @max-[480px]:pl-3"
    >
      <Link to="/nodes" search={{ region }} className="link font-medium">
        {region}
      </Link>
      <Badge
        tone={isHealthy ? "ok" : "warn"}
        className={cn("flex text-xs", isHealthy && "font-normal text-muted-foreground")}
      >
        {isDrained ? words.drained : words.nodesOf(serving, regionNodes.length)}
      </Badge>
    </th>
  );
}

/** Shows a metric's total, in amber if it is worse than in the previous period. */
function MetricTotal({
  traffic,
  metricName,
}: {
  traffic: Parameters<typeof metricTimeSeries>[0];
  metricName: MetricName;
}) {
  if (!traffic) return null;
  const { getValue, format, ...rest } = TRAFFIC_METRICS[metricName];
  const seconds = Math.max(1, traffic.points.length * traffic.stepS);
  const [now, before] = [getValue(traffic.total, seconds), getValue(traffic.before, seconds)];
  if (now === null) return "–";
  const isDegraded = "isDegraded" in rest && before !== null && rest.isDegraded(now, before);
  return (
    <span className={cn(isDegraded && "font-semibold text-warn")}>
      <QuantityValue value={format(now)} />
    </span>
  );
}
