/** Live edge traffic, updated every second. */

import { useLiveTraffic } from "@/api/live-traffic";
import { useViewFilter } from "@/api/view";
import { bitrateQuantity, percentQuantity, rateQuantity } from "@/format/numbers";
import { cacheHits } from "@/format/traffic";
import { PanelFoot } from "@/ui/panel";
import { Sparkline } from "@/ui/spark";
import { QuantityValue } from "@/ui/value";
import { words } from "./words";

export function LiveTraffic() {
  const { region } = useViewFilter();
  const seconds = useLiveTraffic().map(({ nodes }) => {
    const visible = nodes.filter((node) => !region || node.region === region);
    const sum = (getValue: (figures: (typeof visible)[number]["figures"]) => number) =>
      visible.reduce((total, node) => total + getValue(node.figures), 0);
    const hits = sum(cacheHits);
    return {
      requests: sum((figures) => figures.requests),
      bytes: sum((figures) => figures.bytes),
      hits,
      misses: sum((figures) => figures.misses),
    };
  });
  const now = seconds.at(-1);
  if (!now) return null;
  const lookups = now.hits + now.misses;
  return (
    <PanelFoot>
      <span className="flex flex-1 flex-wrap items-center gap-x-4">
        {words.liveTraffic}
        <b className="text-foreground">
          <QuantityValue value={rateQuantity(now.requests)} />
        </b>
        <QuantityValue value={bitrateQuantity(now.bytes * 8)} />
        {lookups > 0 && (
          <span>
            <QuantityValue value={percentQuantity(now.hits / lookups)} /> {words.hitShare}
          </span>
        )}
        <span className="h-4 min-w-24 flex-1">
          <Sparkline points={seconds.map((item) => item.requests)} className="h-4" />
        </span>
      </span>
    </PanelFoot>
  );
}
