/** One measure over the chosen time, and over as long a time before. */

import type { Traffic } from "@wcdn/client";
import { useMemo } from "react";
import { points } from "@/format/change";
import { clock, day, zoned } from "@/format/times";
import { Chart } from "@/ui/chart";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { Segments } from "@/ui/segments";
import { MEASURES, type Measure, type MeasureName, NAMES } from "./measures";
import { words } from "./words";

interface Props {
  measure: MeasureName;
  choose: (measure: MeasureName) => void;
  traffic: Traffic;
  past: Traffic | undefined;
}

export function OverTime({ measure, choose, traffic, past }: Props) {
  const { of, format }: Measure = MEASURES[measure];
  const { times, series } = useMemo(() => {
    const line = (it: Traffic | undefined) => points(it, (figures) => of(figures, it?.stepS ?? 1));
    const values = line(traffic);
    const before = line(past);
    return {
      times: traffic.points.slice(0, values.length).map(({ at }) => Date.parse(at ?? "")),
      series: [
        { name: words.now, values },
        // As long as the other, whatever the last minute lacks.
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
          <Segments
            label={words.metric}
            value={measure}
            change={choose}
            of={NAMES.map((name) => [name, words.measures[name]] as const)}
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
          {words.complete(zoned(`${day(until)} ${clock(until, { seconds: true })}`))}
        </PanelFoot>
      )}
    </Panel>
  );
}
