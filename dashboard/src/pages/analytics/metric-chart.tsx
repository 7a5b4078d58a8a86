/** Chart of one metric over the selected time range and the previous period. */

import type { Traffic } from "@wcdn/client";
import { useMemo } from "react";
import { timeSeries } from "@/format/change";
import { formatClock, formatDate, withZone } from "@/format/times";
import { Chart } from "@/ui/chart";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { METRIC_NAMES, METRICS, type Metric, type MetricName } from "./metrics";
import { words } from "./words";

interface Props {
  measure: MetricName;
  choose: (measure: MetricName) => void;
  traffic: Traffic;
  past: Traffic | undefined;
}

export function MetricChart({ measure, choose, traffic, past }: Props) {
  const { of, format }: Metric = METRICS[measure];
  const { times, series } = useMemo(() => {
    const line = (it: Traffic | undefined) =>
      timeSeries(it, (figures) => of(figures, it?.stepS ?? 1));
    const values = line(traffic);
    const before = line(past);
    return {
      times: traffic.points.slice(0, values.length).map(({ at }) => Date.parse(at ?? "")),
      series: [
        { name: words.now, values },
        // Match the length of the current series, whose last point may be missing.
        {
          name: words.before,
          values: values.map((_, at) => before[at] ?? null),
          kind: "past" as const,
        },
      ],
    };
  }, [traffic, past, of]);
  const until = traffic.completeUntil && new Date(traffic.completeUntil);
  return (
    <Panel
      title={words.measures[measure]}
      aside={
        <div className="max-w-full overflow-x-auto @max-[680px]:hidden">
          <SegmentedControl
            label={words.metric}
            value={measure}
            change={choose}
            of={METRIC_NAMES.map((name) => [name, words.measures[name]] as const)}
          />
        </div>
      }
    >
      {times.length > 1 ? (
        <Chart
          label={words.measures[measure]}
          times={times}
          series={series}
          format={format}
          height={220}
        />
      ) : (
        <PanelBody className="text-muted-foreground">{words.nothing}</PanelBody>
      )}
      {until && (
        <PanelFoot>
          {words.complete(
            withZone(`${formatDate(until)} ${formatClock(until, { seconds: true })}`),
          )}
        </PanelFoot>
      )}
    </Panel>
  );
}
