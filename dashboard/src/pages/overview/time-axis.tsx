/** The time axis that the region tracks share, with incident labels above and times below. */

import { TIME_RANGES_MS } from "@/api/view";
import { formatDate, formatTimeOfDay } from "@/format/times";
import { cn } from "@/ui/classes";
import type { IncidentMarker } from "./marks";

/** Renders each label against its marker line, at alternating heights so that close labels do not overlap. */
export function IncidentMarkerLabels({ marks }: { marks: readonly IncidentMarker[] }) {
  return (
    <div className="relative h-9 @max-[680px]:hidden">
      {marks.map(({ name, position, at }, index) => (
        <span
          key={name}
          className={cn(
            "absolute bottom-0 border-dashed border-warn-line px-1.5 text-2xs font-medium whitespace-nowrap text-warn",
            position > 0.35 ? "-translate-x-full border-r" : "border-l",
            index % 2 === 1 ? "h-[34px]" : "h-[18px]",
          )}
          style={{ left: `${position * 100}%` }}
        >
          {formatTimeOfDay(new Date(at))} {name}
        </span>
      ))}
    </div>
  );
}

export function TimeAxisTicks({ from, until }: { from: number; until: number }) {
  const isLong = until - from > TIME_RANGES_MS["24h"];
  return (
    <div className="flex h-6 items-center justify-between">
      {[0, 0.25, 0.5, 0.75, 1].map((ratio) => {
        const date = new Date(from + (until - from) * ratio);
        return (
          <span key={ratio} className={cn(ratio % 0.5 > 0 && "@max-[480px]:hidden")}>
            {isLong ? formatDate(date) : formatTimeOfDay(date)}
          </span>
        );
      })}
    </div>
  );
}
