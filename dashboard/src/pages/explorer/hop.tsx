/** One tier in the request path diagram. A line runs from the viewer through the tiers that missed to the one that hit. */

import { cn } from "@/ui/classes";
import { words } from "./words";

export function CacheHopCell({ state }: { state: "passed" | "hit" | "rest" }) {
  return (
    <td className="relative p-0">
      <span className="sr-only">{words.hops[state]}</span>
      {state !== "rest" && (
        <span
          aria-hidden
          className={cn(
            "absolute top-1/2 left-0 -mt-px border-t-2 border-chart-1",
            state === "hit" ? "w-1/2" : "w-full",
          )}
        />
      )}
      <span
        aria-hidden
        className={cn(
          "absolute top-1/2 left-1/2 size-3 -translate-1/2 rounded-[50%] border-2 border-chart-1 bg-card forced-color-adjust-none",
          state === "hit" && "bg-chart-1 outline-3 outline-chart-3",
          state === "rest" && "size-1 border-0 bg-border",
        )}
      />
    </td>
  );
}
