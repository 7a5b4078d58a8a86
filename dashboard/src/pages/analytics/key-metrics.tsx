/** Key metrics, compared with the previous period. Clicking one shows it in the chart. */

import { Link, useLocation } from "@tanstack/react-router";
import type { Traffic } from "@wcdn/client";
import { useViewFilter } from "@/api/view";
import { formatMetricDelta, metricTimeSeries } from "@/format/change";
import { formatQuantity } from "@/format/numbers";
import { StatTile, StatTileRow } from "@/ui/stat";
import { availableMetrics, type MetricName, RANGE_METRICS } from "./metrics";
import { words } from "./words";

interface Props {
  traffic: Traffic | undefined;
  past: Traffic | undefined;
}

export function HeadlineMetricTiles({ traffic, past }: Props) {
  const { isHourly } = useViewFilter();
  return (
    <StatTileRow label={words.keyMetrics}>
      {availableMetrics(isHourly).map((name) => (
        <MetricTile key={name} name={name} traffic={traffic} past={past} />
      ))}
    </StatTileRow>
  );
}

function MetricTile({ name, traffic, past }: Props & { name: MetricName }) {
  const { getValue, format, kind, isDegraded } = RANGE_METRICS[name];
  const { range, isHourly } = useViewFilter();
  const { pathname } = useLocation();
  // A site's Traffic tab has its own chart.
  const chartPage = pathname.startsWith("/sites") ? "/sites" : "/analytics";
  const seconds = traffic ? Math.max(1, traffic.points.length * traffic.stepS) : 1;
  const now = traffic ? getValue(traffic.total, seconds) : null;
  const before = traffic ? getValue(traffic.before, seconds) : null;
  const changed = formatMetricDelta(now, before, kind, format);
  const since = before !== null && changed ? words.from(formatQuantity(format(before))) : undefined;
  const toSeries = (traffic: Traffic | undefined) =>
    metricTimeSeries(traffic, (figures) => getValue(figures, traffic?.stepS ?? 1), isHourly);
  return (
    <StatTile
      name={name === "bytes" ? words.dataTransfer : words.metrics[name]}
      value={traffic && (now === null ? { value: "–", unit: "" } : format(now))}
      change={changed}
      baseline={since ?? (name === "viewers" ? words.viewersNote : words.statusText.ranges[range])}
      warn={now !== null && before !== null && isDegraded?.(now, before) === true}
      points={toSeries(traffic)}
      past={toSeries(past)}
      link={(content) => (
        <Link
          to={chartPage}
          search={(search) => ({ ...search, measure: name })}
          resetScroll={pathname === "/"}
          replace={pathname !== "/"}
        >
          {content}
        </Link>
      )}
    />
  );
}
