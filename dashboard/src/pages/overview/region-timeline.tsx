/** Panel that charts all regions on one time axis, with incident markers to show cause and effect. */

import type { Node, OriginHealth } from "@wcdn/client";
import { memo, useDeferredValue, useMemo, useState } from "react";
import { useTrafficData } from "@/api/traffic";
import { useView } from "@/api/view";
import type { MetricName } from "@/format/traffic";
import { cn } from "@/ui/classes";
import { Panel } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { RowsLoading } from "@/ui/state-view";
import { LiveTraffic } from "./live-traffic";
import { RegionTracks } from "./tracks";
import { words } from "./words";

interface Props {
  /** Undefined while loading. */
  nodes: readonly Node[] | undefined;
  origins: readonly OriginHealth[];
}

const NO_NODES: readonly Node[] = [];

export const RegionTimeline = memo(function RegionTimeline({ nodes = NO_NODES, origins }: Props) {
  const [measure, setMeasure] = useState<MetricName>("hits");
  const { range } = useView();
  const regions = useMemo(() => [...new Set(nodes.map((node) => node.region))].sort(), [nodes]);
  const filters = regions.map((region) => ({ region }));
  const present = useTrafficData(filters);
  const isKnown = present.every((data) => data !== undefined);
  const past = useTrafficData(filters, { past: true, enabled: isKnown });
  // Responses arrive one at a time. Defer rendering, so that they are drawn together when the browser is idle.
  const told = useDeferredValue(
    useMemo(() => ({ regions, present, past }), [regions, present, past]),
  );
  const key = "mr-1 mb-0.5 ml-1.5 inline-block w-3.5 border-t-2 border-chart-1 align-middle";
  return (
    <Panel
      title={words.regions}
      note={
        <>
          <span className={key} /> {words.now}
          <span className={cn(key, "border-t border-dashed border-chart-past")} /> {words.before}
        </>
      }
      aside={
        <SegmentedControl
          label={words.measure}
          value={measure}
          change={setMeasure}
          of={[
            ["hits", words.hits],
            ["p95", words.firstByte],
            ["errors", words.errors],
          ]}
        />
      }
    >
      {told.regions.length === 0 ? (
        <RowsLoading rows={4} />
      ) : (
        <RegionTracks {...told} {...{ nodes, origins, measure, range }} />
      )}
      <LiveTraffic />
    </Panel>
  );
});
