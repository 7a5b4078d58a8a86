/** Summarizes a blob's cache status across nodes. */

import type { Explanation, NodeHolding } from "@wcdn/client";

export interface CacheSummary {
  /** Number of nodes that hold the blob in memory. */
  inMemory: number;
  /** Number of nodes that hold all or part of the blob on disk, but not in memory. */
  onDisk: number;
  /** Regions that hold the blob, in memory, on disk or in Redis. */
  regions: string[];
  /** Regions that do not hold the whole blob. */
  uncachedRegions: string[];
  isFilling: boolean;
  unanswered: number;
  length: number | undefined;
  contentType: string | undefined;
  /** Highest verification level on any node. */
  level: string | undefined;
  /** Time of the most recent fetch from an origin. */
  fetchedAt: string | undefined;
}

const VERIFICATION_LEVELS = ["full", "attested", "origin"];

export function summarizeCache({ nodes }: Pick<Explanation, "nodes">): CacheSummary {
  const all = [...new Set(nodes.map(({ region }) => region))].sort();
  const cachingNodes = nodes.filter(hasCachedCopy);
  const regions = all.filter((region) => cachingNodes.some((node) => node.region === region));
  const wholeCopies = cachingNodes.filter(({ holding }) => !holding?.partial);
  const holdings = cachingNodes.flatMap(({ holding }) => holding ?? []);
  const times = holdings.flatMap(({ insertedAt }) => insertedAt ?? []).sort();
  return {
    inMemory: nodes.filter(({ holding }) => holding?.tier === "memory").length,
    onDisk: nodes.filter(({ holding }) => holding?.tier === "disk").length,
    regions,
    uncachedRegions: all.filter((region) => !wholeCopies.some((node) => node.region === region)),
    isFilling: nodes.some(({ holding }) => holding?.tier === "filling"),
    unanswered: nodes.filter(({ unanswered }) => unanswered).length,
    length: holdings.find(({ length, contentType }) => length > 0 || contentType)?.length,
    contentType: holdings.find(({ contentType }) => contentType)?.contentType ?? undefined,
    level: VERIFICATION_LEVELS.find((level) => holdings.some(({ verified }) => verified === level)),
    fetchedAt: times.at(-1),
  };
}

export function hasCachedCopy({ holding }: NodeHolding): boolean {
  return ["memory", "disk", "redis"].includes(holding?.tier ?? "");
}
