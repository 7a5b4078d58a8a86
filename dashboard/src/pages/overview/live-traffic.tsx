/** Live edge traffic, updated every second. */

import { useLiveTraffic } from "@/api/live-traffic";
import { useView } from "@/api/view";
import { bitrate, percent, rate } from "@/format/numbers";
import { Value } from "@/ui/figure";
import { PanelFoot } from "@/ui/panel";
import { Sparkline } from "@/ui/spark";
import { words } from "./words";

export function LiveTraffic() {
  const { region } = useView();
  const seconds = useLiveTraffic().map(({ nodes }) => {
    const shown = nodes.filter((node) => !region || node.region === region);
    const sum = (of: (figures: (typeof shown)[number]["figures"]) => number) =>
      shown.reduce((total, node) => total + of(node.figures), 0);
    const hits = sum((it) => it.memoryHits + it.redisHits);
    return {
      requests: sum((it) => it.requests),
      bytes: sum((it) => it.bytes),
      hits,
      misses: sum((it) => it.misses),
    };
  });
  const now = seconds.at(-1);
  if (!now) return null;
  const looked = now.hits + now.misses;
  return (
    <PanelFoot>
      <span className="flex flex-1 flex-wrap items-center gap-x-4">
        {words.second}
        <b className="text-foreground">
          <Value of={rate(now.requests)} />
        </b>
        <Value of={bitrate(now.bytes * 8)} />
        {looked > 0 && (
          <span>
            <Value of={percent(now.hits / looked)} /> {words.hitShare}
          </span>
        )}
        <span className="h-4 min-w-24 flex-1">
          <Sparkline points={seconds.map((it) => it.requests)} className="h-4" />
        </span>
      </span>
    </PanelFoot>
  );
}
