/** Status line of the Audit log page: the latest entry and chain integrity, or the number of matches. */

import type { AuditEntry } from "@wcdn/client";
import { formatRelative } from "@/format/times";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

export interface AuditStatusInput {
  /** Loaded entries, newest first. */
  entries: readonly AuditEntry[];
  isFiltered: boolean;
  hasMore: boolean;
  /** Sequence number up to which the whole log was verified, if it was. */
  verified?: number | undefined;
}

const { say, broken } = words;

export function auditStatus(
  { entries, isFiltered, hasMore, verified }: AuditStatusInput,
  now = new Date(),
): PageStatus {
  const proof = verified === undefined ? "" : say.verified(verified);
  if (isFiltered) {
    if (entries.length === 0) return { tone: "ok", sentence: say.none };
    const trouble = entries.filter(({ outcome }) => outcome !== "done").length;
    const found = hasMore ? say.foundMore(entries.length) : say.found(entries.length);
    return { tone: "ok", sentence: found, ...(trouble > 0 && { detail: say.trouble(trouble) }) };
  }
  const [latest] = entries;
  const first = entries.at(-1);
  if (!latest || !first) return { tone: "ok", sentence: say.empty };
  const gap = findChainBreak(entries);
  if (gap) return { tone: "bad", sentence: gap };
  const ago = latest.at ? formatRelative(new Date(latest.at), now) : "";
  return {
    tone: "ok",
    sentence: say.latest(latest.seq, ago),
    detail: proof || say.linked(first.seq, latest.seq),
  };
}

/**
 * Describes the first break in the chain. Sequence numbers must be consecutive, and each entry must hold the previous
 * hash.
 */
function findChainBreak(entries: readonly AuditEntry[]): string | undefined {
  for (const [at, entry] of entries.entries()) {
    const before = entries[at + 1];
    if (!before) return undefined;
    if (before.seq !== entry.seq - 1) return broken.gap(before.seq, entry.seq);
    if (before.hash !== entry.previous) return broken.replaced(entry.seq);
  }
  return undefined;
}
