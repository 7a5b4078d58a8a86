/** World map of the regions. The regions table shows the same data in more detail. */

import { cn } from "@/ui/classes";
import { Panel, PanelFoot } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { LAND_PATH, MAP_HEIGHT, MAP_WIDTH, toMapPoint } from "./land";
import { locateRegion, type MapLocation } from "./places";
import { summarizeRegions } from "./regions";
import type { NodeRow } from "./table";
import { words } from "./words";

type RegionSummary = ReturnType<typeof summarizeRegions>[number];

/** Line height of region labels, in map units. */
const LINE_HEIGHT = 13;

/** Renders the map. It is omitted on narrow screens, and if no region name matches a known location. */
export function RegionMap({ rows }: { rows: readonly NodeRow[] }) {
  const regions = summarizeRegions(rows);
  const regionsByPlace = new Map<string, { place: MapLocation; regions: RegionSummary[] }>();
  for (const region of regions) {
    const containerRef = locateRegion(region.name);
    if (!containerRef) continue;
    const key = `${containerRef.longitude} ${containerRef.latitude}`;
    regionsByPlace.set(key, {
      place: containerRef,
      regions: [...(regionsByPlace.get(key)?.regions ?? []), region],
    });
  }
  const others = regions.filter(({ name }) => !locateRegion(name)).map(({ name }) => name);
  if (regions.length < 2 || regionsByPlace.size === 0) return null;
  return (
    <Panel title={words.map} className="max-lg:hidden">
      <svg
        viewBox={`0 0 ${MAP_WIDTH} ${MAP_HEIGHT}`}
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
        {[...regionsByPlace].map(([key, { place: containerRef, regions }]) => (
          <RegionMarker key={key} place={containerRef} regions={regions} />
        ))}
      </svg>
      {others.length > 0 && (
        <PanelFoot>
          <span>
            {words.unmapped} <UntrustedText text={others.join(", ")} />
          </span>
        </PanelFoot>
      )}
    </Panel>
  );
}

/** Marks a location with a dot if all nodes serve traffic, a triangle if some do not, or a diamond if none do. */
function RegionMarker({
  place: containerRef,
  regions,
}: {
  place: MapLocation;
  regions: readonly RegionSummary[];
}) {
  const { x, y } = toMapPoint(containerRef.longitude, containerRef.latitude);
  const isDown = regions.some(({ serving }) => serving === 0);
  const isDegraded = regions.some(({ serving, nodes }) => serving < nodes);
  const isLeft = containerRef.side === "left";
  return (
    <g>
      {isDown ? (
        <path d={`M${x} ${y - 6}l6 6l-6 6l-6 -6Z`} className="fill-destructive" />
      ) : isDegraded ? (
        <path d={`M${x} ${y - 6}l6 10h-12Z`} className="fill-warn" />
      ) : (
        <circle cx={x} cy={y} r={3.5} className="fill-muted-foreground" />
      )}
      {regions.map(({ name, serving, nodes }, line) => (
        <text
          key={name}
          x={x + (isLeft ? -10 : 10)}
          y={y + 4 + line * LINE_HEIGHT}
          textAnchor={isLeft ? "end" : "start"}
          fontSize={12.5}
          className={
            serving === nodes ? "fill-foreground" : cn("font-semibold", labelColorClass(serving))
          }
        >
          {serving < nodes ? `${name}: ${words.countOfTotal(serving, nodes)}` : name}
        </text>
      ))}
    </g>
  );
}

function labelColorClass(serving: number): string {
  return serving === 0 ? "fill-destructive" : "fill-warn";
}
