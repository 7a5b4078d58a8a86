/** World map of the regions. The regions table shows the same data in more detail. */

import { cn } from "@/ui/classes";
import { Panel, PanelFoot } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { HEIGHT, LAND_PATH, toMapPoint, WIDTH } from "./land";
import { locateRegion, type Place } from "./places";
import { summarizeRegions } from "./regions";
import type { NodeRow } from "./table";
import { words } from "./words";

type Region = ReturnType<typeof summarizeRegions>[number];

/** Line height of region labels, in map units. */
const LINE_HEIGHT = 13;

/** Renders the map. It is omitted on narrow screens, and if no region name matches a known location. */
export function RegionMap({ rows }: { rows: readonly NodeRow[] }) {
  const regions = summarizeRegions(rows);
  const placed = new Map<string, { place: Place; regions: Region[] }>();
  for (const region of regions) {
    const place = locateRegion(region.name);
    if (!place) continue;
    const key = `${place.longitude} ${place.latitude}`;
    placed.set(key, { place, regions: [...(placed.get(key)?.regions ?? []), region] });
  }
  const others = regions.filter(({ name }) => !locateRegion(name)).map(({ name }) => name);
  if (regions.length < 2 || placed.size === 0) return null;
  return (
    <Panel title={words.map} className="max-lg:hidden">
      <svg
        viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
        role="img"
        aria-label={words.mapOf(regions.length)}
        className="mx-auto block w-full max-w-[820px]"
      >
        <path
          d={LAND_PATH}
          strokeWidth={3}
          strokeLinejoin="round"
          className="fill-border stroke-border"
        />
        {[...placed].map(([key, { place, regions }]) => (
          <RegionMarker key={key} place={place} regions={regions} />
        ))}
      </svg>
      {others.length > 0 && (
        <PanelFoot>
          <span>
            {words.elsewhere} <UntrustedText of={others.join(", ")} />
          </span>
        </PanelFoot>
      )}
    </Panel>
  );
}

/** Marks a location with a dot if all nodes serve traffic, a triangle if some do not, or a diamond if none do. */
function RegionMarker({ place, regions }: { place: Place; regions: readonly Region[] }) {
  const { x, y } = toMapPoint(place.longitude, place.latitude);
  const isDark = regions.some(({ taking }) => taking === 0);
  const isLess = regions.some(({ taking, nodes }) => taking < nodes);
  const isLeft = place.side === "left";
  return (
    <g>
      {isDark ? (
        <path d={`M${x} ${y - 6}l6 6l-6 6l-6 -6Z`} className="fill-destructive" />
      ) : isLess ? (
        <path d={`M${x} ${y - 6}l6 10h-12Z`} className="fill-warn" />
      ) : (
        <circle cx={x} cy={y} r={3.5} className="fill-muted-foreground" />
      )}
      {regions.map(({ name, taking, nodes }, line) => (
        <text
          key={name}
          x={x + (isLeft ? -10 : 10)}
          y={y + 4 + line * LINE_HEIGHT}
          textAnchor={isLeft ? "end" : "start"}
          fontSize={12.5}
          className={
            taking === nodes ? "fill-foreground" : cn("font-semibold", labelColorClass(taking))
          }
        >
          {taking < nodes ? `${name}: ${words.ofAll(taking, nodes)}` : name}
        </text>
      ))}
    </g>
  );
}

function labelColorClass(taking: number): string {
  return taking === 0 ? "fill-destructive" : "fill-warn";
}
