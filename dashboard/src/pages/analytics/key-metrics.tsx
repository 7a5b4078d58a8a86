/** Key metrics, compared with the previous period. Clicking one shows it in the chart. */

import { Link } from "@tanstack/react-router";
import type { Traffic } from "@wcdn/client";
import { formatMetricDelta, metricTimeSeries } from "@/format/change";
import { formatQuantity } from "@/format/numbers";
import { StatTile, StatTileRow } from "@/ui/stat";
import { METRIC_NAMES, METRICS, type MetricDefinition, type MetricName } from "./metrics";
import { words } from "./words";

interface Props {
  traffic: Traffic | undefined;
  past: Traffic | undefined;
}

export function HeadlineMetricTiles({ traffic, past }: Props) {
  return (
    <StatTileRow label={words.keyMetrics}>
      {METRIC_NAMES.map((name) => (
        <MetricTile key={name} name={name} traffic={traffic} past={past} />
      ))}
    </StatTileRow>
  );
}

function MetricTile({ name, traffic, past }: Props & { name: MetricName }) {
  const { getValue, format, kind, isDegraded }: MetricDefinition = METRICS[name];
  const seconds = traffic ? Math.max(1, traffic.points.length * traffic.stepS) : 1;
  const now = traffic ? getValue(traffic.total, seconds) : null;
  const before = traffic ? getValue(traffic.before, seconds) : null;
  const changed = formatMetricDelta(now, before, kind, format);
  const since = before !== null && changed ? words.from(formatQuantity(format(before))) : undefined;
  const toSeries = (traffic: Traffic | undefined) =>
    metricTimeSeries(traffic, (figures) => getValue(figures, traffic?.stepS ?? 1));
  return (
    <StatTile
      name={words.metrics[name]}
      value={traffic && (now === null ? { value: "–", unit: "" } : format(now))}
      change={changed}
      baseline={since ?? (name === "viewers" && now !== null ? words.viewersNote : undefined)}
      warn={now !== null && before !== null && isDegraded?.(now, before) === true}
      points={toSeries(traffic)}
      past={toSeries(past)}
      link={(content) => (
        <Link
          to="/analytics"
          search={(search) => ({ ...search, measure: name })}
          resetScroll={false}
          replace
        >
          {content}
        </Link>
      )}
    />
  );
}
