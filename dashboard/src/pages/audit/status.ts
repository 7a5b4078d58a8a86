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

const { statusText, chainErrors } = words;

export function auditStatus(
  { entries, isFiltered, hasMore, verified }: AuditStatusInput,
  now = new Date(),
): PageStatus {
  const verifiedNote = verified === undefined ? "" : statusText.verified(verified);
  if (isFiltered) {
    if (entries.length === 0) return { tone: "ok", summary: statusText.none };
    const failedCount = entries.filter(({ outcome }) => outcome !== "done").length;
    const matchSummary = hasMore
      ? statusText.foundMore(entries.length)
      : statusText.found(entries.length);
    return {
      tone: "ok",
      summary: matchSummary,
      ...(failedCount > 0 && { detail: statusText.failures(failedCount) }),
    };
  }
  const [latest] = entries;
  const first = entries.at(-1);
  if (!latest || !first) return { tone: "ok", summary: statusText.empty };
  const gap = findChainBreak(entries);
  if (gap) return { tone: "bad", summary: gap };
  const ago = latest.at ? formatRelative(new Date(latest.at), now) : "";
  return {
    tone: "ok",
    summary: statusText.latest(latest.seq, ago),
    detail: verifiedNote || statusText.linked(first.seq, latest.seq),
  };
}

/**
 * Describes the first break in the chain. Sequence numbers must be consecutive, and each entry must hold the previous
 * hash.
 */
function findChainBreak(entries: readonly AuditEntry[]): string | undefined {
  for (const [index, entry] of entries.entries()) {
    const before = entries[index + 1];
    if (!before) return undefined;
    if (before.seq !== entry.seq - 1) return chainErrors.gap(before.seq, entry.seq);
    if (before.hash !== entry.previous) return chainErrors.replaced(entry.seq);
  }
  return undefined;
}
