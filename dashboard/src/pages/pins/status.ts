/** Status line of the Pins page: the number of pins, and whether nodes have cached them. */

import type { Pin } from "@wcdn/client";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

/** Returns whether a pin is degraded or exceeds the memory limit for pins. */
export function needsAttention({ standing }: Pin): boolean {
  return standing?.state === "degraded" || standing?.state === "over_budget";
}

const { statusText } = words;

/** Summarizes the pins loaded so far. `hasMore` is true if more pages exist. */
export function pinsStatus(pins: readonly Pin[] | undefined, hasMore = false): PageStatus {
  if (!pins) return { tone: "ok", summary: statusText.loading };
  if (pins.length === 0) return { tone: "ok", summary: statusText.none };
  const incomplete = pins.filter(needsAttention);
  if (incomplete.length > 0) {
    const isOverBudget = incomplete.some(({ standing }) => standing?.state === "over_budget");
    return {
      tone: "warn",
      summary: statusText.incomplete(pins.length, incomplete.length, hasMore),
      detail: isOverBudget ? statusText.overBudget : statusText.degraded,
    };
  }
  const filling = pins.filter(({ standing }) => standing?.state !== "held").length;
  if (filling > 0)
    return { tone: "ok", summary: statusText.filling(pins.length, filling, hasMore) };
  return { tone: "ok", summary: statusText.cached(pins.length, hasMore) };
}
