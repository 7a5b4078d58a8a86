/** Extracts the details of a purge from its audit log entry. */

import type { AuditEntry } from "@wcdn/client";
import { words } from "./words";

export interface PurgeSummary {
  /** The target, such as "3 blobs" or "everything". */
  what: string;
  /** The change ID, used to look up the receipt. Undefined for a rejected purge. */
  change: string | undefined;
  position: string | undefined;
  isForced: boolean;
  /** The total number of IDs. `some` holds a sample of them. */
  ids: number;
  some: string[];
}

/** Parses an entry's free-form details, ignoring values of an unexpected type. */
export function parsePurgeEntry({
  detail,
  target,
}: Pick<AuditEntry, "detail" | "target">): PurgeSummary {
  const known = detail as Record<string, unknown>;
  const word = (name: string) => (typeof known[name] === "string" ? known[name] : undefined);
  const ids = typeof known.ids === "number" ? known.ids : 0;
  const some = Array.isArray(known.some) ? known.some.filter((it) => typeof it === "string") : [];
  const change = word("change") ?? (target?.startsWith("chg_") ? target : undefined);
  const files = word("files");
  const what = () => {
    if (known.all === true) return words.everything;
    if (files !== undefined) return files ? words.filesOf(files) : words.someFiles;
    return ids > 0 ? words.blobs(ids) : words.someBlobs;
  };
  return {
    what: what(),
    change,
    position: word("position"),
    isForced: known.force === true,
    ids,
    some,
  };
}
