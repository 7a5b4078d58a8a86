/** Chart of one metric over the selected time range and the previous period. */

import type { Traffic } from "@wcdn/client";
import { useMemo } from "react";
import { useViewFilter } from "@/api/view";
import { metricTimeSeries } from "@/format/change";
import { appendTimeZone, formatDate, formatTimeOfDay } from "@/format/times";
import { Chart } from "@/ui/chart";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { availableMetrics, METRICS, type MetricName, RANGE_METRICS } from "./metrics";
import { words } from "./words";

interface Props {
  metricName: MetricName;
  onSelect: (metricName: MetricName) => void;
  traffic: Traffic;
  past: Traffic | undefined;
}

export function MetricChart({ metricName: selected, onSelect, traffic, past }: Props) {
  const { isHourly } = useViewFilter();
  const names = availableMetrics(isHourly);
  const metricName = names.includes(selected) ? selected : "requests";
  const label = (name: MetricName) =>
    isHourly && name === "bytes" ? words.dataTransfer : words.metrics[name];
  const title = label(metricName);
  // Hourly data is charted as totals that include the current hour, so that a new site's first requests appear.
  const { getValue, format } = (isHourly ? RANGE_METRICS : METRICS)[metricName];
  const { times, series } = useMemo(() => {
    const toSeries = (traffic: Traffic | undefined) =>
      metricTimeSeries(traffic, (figures) => getValue(figures, traffic?.stepS ?? 1), isHourly);
    const values = toSeries(traffic);
    const before = toSeries(past);
    return {
      times: traffic.points.slice(0, values.length).map(({ at }) => Date.parse(at ?? "")),
      series: [
        { name: words.currentPeriod, values },
        // Match the length of the current series, whose last point may be missing.
        {
          name: words.previousPeriod,
          values: values.map((_, index) => before[index] ?? null),
          kind: "past" as const,
        },
      ],
    };
  }, [traffic, past, getValue, isHourly]);
  const until = traffic.completeUntil && new Date(traffic.completeUntil);
  return (
    <Panel
      title={title}
      note={isHourly && (traffic.stepS > 3_600 ? words.perDay : words.perHour)}
      aside={
        <div className="max-w-full overflow-x-auto @max-[680px]:hidden">
          <SegmentedControl
            label={words.metric}
            value={metricName}
            onChange={onSelect}
            options={names.map((name) => [name, label(name)] as const)}
          />
        </div>
      }
    >
      {times.length > 1 && traffic.total.requests + traffic.before.requests > 0 ? (
        <Chart label={title} times={times} series={series} format={format} height={220} />
      ) : (
        <PanelBody className="text-muted-foreground">{words.noRequests}</PanelBody>
      )}
      {until && (
        <PanelFoot>
          {words.completeUntil(
            appendTimeZone(`${formatDate(until)} ${formatTimeOfDay(until, { seconds: true })}`),
          )}
        </PanelFoot>
      )}
    </Panel>
  );
}
