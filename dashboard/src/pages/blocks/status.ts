/** Status line of the Blocks page: the number of blocks, and who added the latest. */

import type { Block } from "@wcdn/client";
import { formatRelative } from "@/format/times";
import { words } from "./words";

export interface BlocksStatus {
  summary: string;
  detail?: string;
}

const { statusText } = words;

/** Summarizes the loaded blocks. The latest block is unknown while there are more pages. */
export function blocksStatus(
  blocks: readonly Block[] | undefined,
  hasMore = false,
  now = new Date(),
): BlocksStatus {
  if (!blocks) return { summary: statusText.loading };
  if (blocks.length === 0) return { summary: statusText.none };
  const summary = statusText.count(blocks.length, hasMore);
  const timestamped = blocks.filter(({ blockedAt }) => blockedAt);
  if (hasMore || timestamped.length === 0) return { summary };
  const latest = timestamped.reduce((a, b) => (blockedAtMs(b) > blockedAtMs(a) ? b : a));
  return {
    summary,
    detail: statusText.latest(latest.by, formatRelative(new Date(blockedAtMs(latest)), now)),
  };
}

function blockedAtMs({ blockedAt }: Block): number {
  return Date.parse(blockedAt ?? "");
}
