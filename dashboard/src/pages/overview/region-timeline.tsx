/** Panel that charts all regions on one time axis, with incident markers to show cause and effect. */

import type { Node, OriginHealth } from "@wcdn/client";
import { memo, useDeferredValue, useMemo, useState } from "react";
import { useTrafficData } from "@/api/traffic";
import { useViewFilter } from "@/api/view";
import type { MetricName } from "@/format/traffic";
import { cn } from "@/ui/classes";
import { Panel } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { SkeletonRows } from "@/ui/state-view";
import { LiveTraffic } from "./live-traffic";
import { RegionSparklineRows } from "./tracks";
import { words } from "./words";

interface Props {
  /** Undefined while loading. */
  nodes: readonly Node[] | undefined;
  origins: readonly OriginHealth[];
}

const EMPTY_NODE_LIST: readonly Node[] = [];

export default memo(function RegionTimeline({ nodes = EMPTY_NODE_LIST, origins }: Props) {
  const [metricName, setMeasure] = useState<MetricName>("hits");
  const { range } = useViewFilter();
  const regions = useMemo(() => [...new Set(nodes.map((node) => node.region))].sort(), [nodes]);
  const filters = regions.map((region) => ({ region }));
  const current = useTrafficData(filters);
  const isLoaded = current.every((data) => data !== undefined);
  const past = useTrafficData(filters, { previousPeriod: true, enabled: isLoaded });
  // Responses arrive one at a time. Defer rendering, so that they are drawn together when the browser is idle.
  const deferred = useDeferredValue(
    useMemo(() => ({ regions, current, past }), [regions, current, past]),
  );
  const key = "mr-1 mb-0.5 ml-1.5 inline-block w-3.5 border-t-2 border-chart-1 align-middle";
  return (
    <Panel
      title={words.regions}
      note={
        <>
          <span className={key} /> {words.currentPeriod}
          <span className={cn(key, "border-t border-dashed border-chart-past")} />{" "}
          {words.previousPeriod}
        </>
      }
      aside={
        <SegmentedControl
          label={words.metric}
          value={metricName}
          onChange={setMeasure}
          options={[
            ["hits", words.hits],
            ["p95", words.firstByte],
            ["errors", words.errors],
          ]}
        />
      }
    >
      {deferred.regions.length === 0 ? (
        <SkeletonRows rows={4} />
      ) : (
        <RegionSparklineRows {...deferred} {...{ nodes, origins, metricName, range }} />
      )}
      <LiveTraffic />
    </Panel>
  );
});
