/** Status line of the Pins page: the number of pins, and whether nodes have cached them. */

import type { Pin } from "@wcdn/client";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

/** Returns whether a pin is degraded or exceeds the memory limit for pins. */
export function needsAttention({ standing }: Pin): boolean {
  return standing?.state === "degraded" || standing?.state === "over_budget";
}

const { say } = words;

/** Summarizes the pins loaded so far. `hasMore` is true if more pages exist. */
export function pinsStatus(pins: readonly Pin[] | undefined, hasMore = false): PageStatus {
  if (!pins) return { tone: "ok", sentence: say.unknown };
  if (pins.length === 0) return { tone: "ok", sentence: say.none };
  const lacking = pins.filter(needsAttention);
  if (lacking.length > 0) {
    const hasNoRoom = lacking.some(({ standing }) => standing?.state === "over_budget");
    return {
      tone: "warn",
      sentence: say.trouble(pins.length, lacking.length, hasMore),
      detail: hasNoRoom ? say.noRoom : say.degraded,
    };
  }
  const filling = pins.filter(({ standing }) => standing?.state !== "held").length;
  if (filling > 0) return { tone: "ok", sentence: say.filling(pins.length, filling, hasMore) };
  return { tone: "ok", sentence: say.held(pins.length, hasMore) };
}
