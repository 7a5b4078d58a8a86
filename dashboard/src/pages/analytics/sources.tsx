/** Bar chart of the cache tiers that served requests. */

import type { Figures } from "@wcdn/client";
import { formatInteger, percentQuantity } from "@/format/numbers";
import { cacheHits } from "@/format/traffic";
import { Meter } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { QuantityValue } from "@/ui/value";
import { words } from "./words";

/** In the order in which an edge tries them. */
const SOURCES = ["memoryHits", "diskHits", "redisHits", "misses"] as const;

export function SourcesPanel({ total }: { total: Figures }) {
  const lookups = cacheHits(total) + total.misses;
  if (lookups === 0) return null;
  const count = (source: (typeof SOURCES)[number]) => total[source] ?? 0;
  return (
    <Panel title={words.sourcesTitle}>
      <PanelBody className="grid grid-cols-4 gap-x-6 gap-y-3 max-sm:grid-cols-2">
        {SOURCES.map((source) => (
          <div key={source} className="grid gap-1">
            <div className="flex items-baseline justify-between gap-2">
              {words.sources[source]}
              <QuantityValue value={percentQuantity(count(source) / lookups)} />
            </div>
            <Meter label={words.sources[source]} value={count(source)} max={lookups} />
            <span className="text-xs text-muted-foreground">{formatInteger(count(source))}</span>
          </div>
        ))}
      </PanelBody>
    </Panel>
  );
}
