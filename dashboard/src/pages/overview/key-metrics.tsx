/** Six key metrics, each compared with the previous period. */

import { Link } from "@tanstack/react-router";
import type { Figures, Traffic } from "@wcdn/client";
import { memo, type ReactNode } from "react";
import type { RequestError } from "@/api/calls";
import { useTrafficQuery } from "@/api/traffic";
import { formatMetricDelta, metricTimeSeries } from "@/format/change";
import {
  bitrateQuantity,
  byteQuantity,
  formatQuantity,
  microsQuantity,
  percentQuantity,
  type Quantity,
  rateQuantity,
} from "@/format/numbers";
import { errorRate, hitRate, p95LatencyUs } from "@/format/traffic";
import { StatTile, StatTileRow } from "@/ui/stat";
import { LoadErrorNotice } from "@/ui/state-view";
import { words } from "./words";

interface Props {
  data: Traffic | undefined;
  error: RequestError | null;
  retry: () => unknown;
  region: string | undefined;
}

const analyticsLink = (content: ReactNode) => <Link to="/analytics">{content}</Link>;

export const HeadlineMetricTiles = memo(function HeadlineMetricTiles({
  data,
  error,
  retry,
  region,
}: Props) {
  // Load the previous period only after the current one.
  const past = useTrafficQuery(
    { region },
    { previousPeriod: true, enabled: data !== undefined },
  ).data;
  if (!data && error)
    return <LoadErrorNotice resourceName={words.traffic} error={error} retry={retry} />;
  const seconds = data ? Math.max(1, data.points.length * data.stepS) : 1;
  const perSecond = (value: number) => value / seconds;
  const shared = { data, past };
  return (
    <StatTileRow label={words.keyMetrics}>
      <MetricTile
        {...shared}
        name={words.hits}
        getValue={hitRate}
        format={percentQuantity}
        kind="points"
        warnOnDecrease
      />
      <MetricTile
        {...shared}
        name={words.requests}
        getValue={(figures) => perSecond(figures.requests)}
        format={rateQuantity}
        kind="relative"
      />
      <MetricTile
        {...shared}
        name={words.bandwidth}
        getValue={(figures) => perSecond(figures.bytes * 8)}
        format={bitrateQuantity}
        kind="relative"
      />
      <MetricTile
        {...shared}
        name={words.p95}
        getValue={p95LatencyUs}
        format={microsQuantity}
        kind="absolute"
        increaseThreshold={0.2}
      />
      <MetricTile
        {...shared}
        name={words.errors}
        getValue={errorRate}
        format={percentQuantity}
        kind="points"
        increaseThreshold={0.5}
      />
      <BandwidthSaved {...shared} />
    </StatTileRow>
  );
});

interface MetricTileProps {
  data: Traffic | undefined;
  past: Traffic | undefined;
  name: string;
  getValue: (figures: Figures) => number | null;
  format: (value: number) => Quantity;
  /** How a change is shown: in percentage points, relative to the previous value, or in the metric's own unit. */
  kind: "points" | "relative" | "absolute";
  /** Whether a decrease is bad. */
  warnOnDecrease?: boolean;
  /** The increase, as a fraction of the previous value, above which a warning is shown. */
  increaseThreshold?: number;
}

function MetricTile({
  data,
  past,
  name,
  getValue,
  format,
  kind,
  warnOnDecrease,
  increaseThreshold,
}: MetricTileProps) {
  const now = data && getValue(data.total);
  const before = data && getValue(data.before);
  const changed = formatMetricDelta(now ?? null, before ?? null, kind, format);
  const isDegraded =
    now != null &&
    before != null &&
    ((warnOnDecrease === true && now < before - 0.005) ||
      (increaseThreshold !== undefined && now > before * (1 + increaseThreshold)));
  return (
    <StatTile
      name={name}
      value={data && (now == null ? { value: "–", unit: "" } : format(now))}
      change={changed}
      baseline={before != null && changed && words.from(formatQuantity(format(before)))}
      warn={isDegraded}
      points={metricTimeSeries(data, getValue)}
      past={metricTimeSeries(past, getValue)}
      link={analyticsLink}
    />
  );
}

/** Shows the bytes served to viewers that did not have to be fetched from an origin. */
function BandwidthSaved({ data, past }: Pick<MetricTileProps, "data" | "past">) {
  const savedBytes = (figures: Figures) => Math.max(0, figures.bytes - figures.originBytes);
  const total = data?.total;
  return (
    <StatTile
      name={words.bandwidthSaved}
      value={total && byteQuantity(savedBytes(total))}
      change={
        total && total.bytes > 0 && formatQuantity(percentQuantity(savedBytes(total) / total.bytes))
      }
      baseline={total && total.bytes > 0 && words.ofSent(formatQuantity(byteQuantity(total.bytes)))}
      points={metricTimeSeries(data, savedBytes)}
      past={metricTimeSeries(past, savedBytes)}
      link={analyticsLink}
    />
  );
}
