/** Status line of the Blocks page: the number of blocks, and who added the latest. */

import type { Block } from "@wcdn/client";
import { formatRelative } from "@/format/times";
import { words } from "./words";

export interface BlocksStatus {
  sentence: string;
  detail?: string;
}

const { say } = words;

/** Summarizes the loaded blocks. The latest block is unknown while there are more pages. */
export function blocksStatus(
  blocks: readonly Block[] | undefined,
  hasMore = false,
  now = new Date(),
): BlocksStatus {
  if (!blocks) return { sentence: say.unknown };
  if (blocks.length === 0) return { sentence: say.none };
  const sentence = say.some(blocks.length, hasMore);
  const timed = blocks.filter(({ blockedAt }) => blockedAt);
  if (hasMore || timed.length === 0) return { sentence };
  const latest = timed.reduce((a, b) => (blockedAtMs(b) > blockedAtMs(a) ? b : a));
  return {
    sentence,
    detail: say.latest(latest.by, formatRelative(new Date(blockedAtMs(latest)), now)),
  };
}

function blockedAtMs({ blockedAt }: Block): number {
  return Date.parse(blockedAt ?? "");
}
