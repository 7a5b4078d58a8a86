/** Predicates on the state of a node. */

import type { Node } from "@wcdn/client";

/** Returns whether a node is live, so that it applies purges, and receives traffic. */
export function isServing({ state, cordoned }: Node): boolean {
  return state === "live" && !cordoned;
}

/** Returns whether a node has stopped reporting. */
export function isUnreachable({ state }: Node): boolean {
  return state === "lost" || state === "fenced" || state === "unconfirmed";
}
