/** Six key metrics, each compared with the previous period. */

import { Link } from "@tanstack/react-router";
import type { Figures, Traffic } from "@wcdn/client";
import { memo, type ReactNode } from "react";
import type { RequestError } from "@/api/calls";
import { useTraffic } from "@/api/traffic";
import { formatChange, timeSeries } from "@/format/change";
import {
  bitrate,
  bytes,
  formatQuantity,
  micros,
  percent,
  type Quantity,
  rate,
} from "@/format/numbers";
import { errorRate, hitRate, p95 } from "@/format/traffic";
import { Stat, Stats } from "@/ui/stat";
import { LoadError } from "@/ui/state-view";
import { words } from "./words";

interface Props {
  data: Traffic | undefined;
  error: RequestError | null;
  retry: () => unknown;
  region: string | undefined;
}

const analyticsLink = (inside: ReactNode) => <Link to="/analytics">{inside}</Link>;

export const KeyMetrics = memo(function KeyMetrics({ data, error, retry, region }: Props) {
  // Load the previous period only after the current one.
  const past = useTraffic({ region }, { past: true, enabled: data !== undefined }).data;
  if (!data && error) return <LoadError what={words.traffic} error={error} retry={retry} />;
  const seconds = data ? Math.max(1, data.points.length * data.stepS) : 1;
  const perSecond = (value: number) => value / seconds;
  const shared = { data, past };
  return (
    <Stats label={words.figures}>
      <MetricStat {...shared} name={words.hits} of={hitRate} format={percent} kind="points" fall />
      <MetricStat
        {...shared}
        name={words.requests}
        of={(it) => perSecond(it.requests)}
        format={rate}
        kind="share"
      />
      <MetricStat
        {...shared}
        name={words.sent}
        of={(it) => perSecond(it.bytes * 8)}
        format={bitrate}
        kind="share"
      />
      <MetricStat {...shared} name={words.p95} of={p95} format={micros} kind="figure" rise={0.2} />
      <MetricStat
        {...shared}
        name={words.errors}
        of={errorRate}
        format={percent}
        kind="points"
        rise={0.5}
      />
      <BandwidthSaved {...shared} />
    </Stats>
  );
});

interface MetricStatProps {
  data: Traffic | undefined;
  past: Traffic | undefined;
  name: string;
  of: (figures: Figures) => number | null;
  format: (value: number) => Quantity;
  /** How a change is shown: in percentage points, relative to the previous value, or in the metric's own unit. */
  kind: "points" | "share" | "figure";
  /** Whether a decrease is bad. */
  fall?: boolean;
  /** The increase, as a fraction of the previous value, above which a warning is shown. */
  rise?: number;
}

function MetricStat({ data, past, name, of, format, kind, fall, rise }: MetricStatProps) {
  const now = data && of(data.total);
  const before = data && of(data.before);
  const changed = formatChange(now ?? null, before ?? null, kind, format);
  const isWorse =
    now != null &&
    before != null &&
    ((fall === true && now < before - 0.005) || (rise !== undefined && now > before * (1 + rise)));
  return (
    <Stat
      name={name}
      value={data && (now == null ? { value: "–", unit: "" } : format(now))}
      change={changed}
      since={before != null && changed && words.from(formatQuantity(format(before)))}
      warn={isWorse}
      points={timeSeries(data, of)}
      past={timeSeries(past, of)}
      link={analyticsLink}
    />
  );
}

/** Shows the bytes served to viewers that did not have to be fetched from an origin. */
function BandwidthSaved({ data, past }: Pick<MetricStatProps, "data" | "past">) {
  const spared = (it: Figures) => Math.max(0, it.bytes - it.originBytes);
  const total = data?.total;
  return (
    <Stat
      name={words.spared}
      value={total && bytes(spared(total))}
      change={total && total.bytes > 0 && formatQuantity(percent(spared(total) / total.bytes))}
      since={total && total.bytes > 0 && words.ofSent(formatQuantity(bytes(total.bytes)))}
      points={timeSeries(data, spared)}
      past={timeSeries(past, spared)}
      link={analyticsLink}
    />
  );
}
