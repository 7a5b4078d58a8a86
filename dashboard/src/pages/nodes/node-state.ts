/** Node status helpers: event lag, state labels, regions that are down, and versions. */

import type { Node } from "@wcdn/client";
import { isServing, isUnreachable } from "@/format/nodes";
import type { Tone } from "@/ui/badge";
import { words } from "./words";

/** Returns the number of events that a node has yet to apply, or undefined if it is in another log epoch. */
export function countUnappliedEvents(
  applied: string | null | undefined,
  head: string | null | undefined,
) {
  const [epoch, appliedSeq] = parseLogPosition(applied);
  const [headEpoch, headSeq] = parseLogPosition(head);
  if (
    epoch === undefined ||
    epoch !== headEpoch ||
    appliedSeq === undefined ||
    headSeq === undefined
  ) {
    return undefined;
  }
  return Math.max(0, headSeq - appliedSeq);
}

/** Splits a log position into its log epoch and sequence number. */
function parseLogPosition(position: string | null | undefined): [log?: string, entry?: number] {
  const match = /^(\d+):(\d+)$/.exec(position ?? "");
  return match ? [match[1], Number(match[2])] : [];
}

/** Returns a node's status label and tone. A cordoned node is never shown as live, because it receives no traffic. */
export function describeNodeState(node: Node): { tone: Tone; name: string } {
  if (isUnreachable(node)) {
    const name = words[node.state as "unconfirmed" | "fenced" | "lost"];
    return { tone: node.state === "unconfirmed" ? "warn" : "bad", name };
  }
  if (node.cordoned) return { tone: "warn", name: words.cordoned };
  return { tone: "ok", name: node.state === "live" ? words.live : node.state };
}

/** Returns the regions in which no node serves traffic. */
export function downRegions(nodes: readonly Node[]): string[] {
  const serving = new Set(nodes.filter(isServing).map(({ region }) => region));
  return [...new Set(nodes.map(({ region }) => region))].filter((region) => !serving.has(region));
}

/** Returns each version with the number of nodes that run it, most common first. */
export function versionCounts(nodes: readonly Node[]): [version: string, nodes: number][] {
  const counts = new Map<string, number>();
  for (const { version } of nodes) counts.set(version, (counts.get(version) ?? 0) + 1);
  return [...counts].sort((a, b) => b[1] - a[1]);
}
