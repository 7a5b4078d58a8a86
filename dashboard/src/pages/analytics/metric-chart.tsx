/** Chart of one metric over the selected time range and the previous period. */

import type { Traffic } from "@wcdn/client";
import { useMemo } from "react";
import { metricTimeSeries } from "@/format/change";
import { appendTimeZone, formatDate, formatTimeOfDay } from "@/format/times";
import { Chart } from "@/ui/chart";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { METRIC_NAMES, METRICS, type MetricDefinition, type MetricName } from "./metrics";
import { words } from "./words";

interface Props {
  metricName: MetricName;
  onSelect: (metricName: MetricName) => void;
  traffic: Traffic;
  past: Traffic | undefined;
}

export function MetricChart({ metricName, onSelect, traffic, past }: Props) {
  const { getValue, format }: MetricDefinition = METRICS[metricName];
  const { times, series } = useMemo(() => {
    const toSeries = (traffic: Traffic | undefined) =>
      metricTimeSeries(traffic, (figures) => getValue(figures, traffic?.stepS ?? 1));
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
  }, [traffic, past, getValue]);
  const until = traffic.completeUntil && new Date(traffic.completeUntil);
  return (
    <Panel
      title={words.metrics[metricName]}
      aside={
        <div className="max-w-full overflow-x-auto @max-[680px]:hidden">
          <SegmentedControl
            label={words.metric}
            value={metricName}
            onChange={onSelect}
            options={METRIC_NAMES.map((name) => [name, words.metrics[name]] as const)}
          />
        </div>
      }
    >
      {times.length > 1 ? (
        <Chart
          label={words.metrics[metricName]}
          times={times}
          series={series}
          format={format}
          height={220}
        />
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
