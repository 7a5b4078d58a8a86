/** Extracts the details of a purge from its audit log entry. */

import type { AuditEntry } from "@wcdn/client";
import { words } from "./words";

export interface PurgeSummary {
  /** The target, such as "3 blobs" or "everything". */
  targetLabel: string;
  /** The change ID, used to look up the receipt. Undefined for a rejected purge. */
  change: string | undefined;
  position: string | undefined;
  isForced: boolean;
  /** The total number of IDs. `sampleIds` holds a sample of them. */
  ids: number;
  sampleIds: string[];
}

/** Parses an entry's free-form details, ignoring values of an unexpected type. */
export function parsePurgeEntry({
  detail,
  target,
}: Pick<AuditEntry, "detail" | "target">): PurgeSummary {
  const fields = detail as Record<string, unknown>;
  const stringField = (name: string) =>
    typeof fields[name] === "string" ? fields[name] : undefined;
  const ids = typeof fields.ids === "number" ? fields.ids : 0;
  const sampleIds = Array.isArray(fields.some)
    ? fields.some.filter((item) => typeof item === "string")
    : [];
  const change = stringField("change") ?? (target?.startsWith("chg_") ? target : undefined);
  const files = stringField("files");
  const targetLabel = () => {
    if (fields.all === true) return words.everything;
    if (files !== undefined) return files ? words.filesOf(files) : words.someFiles;
    return ids > 0 ? words.blobs(ids) : words.someBlobs;
  };
  return {
    targetLabel: targetLabel(),
    change,
    position: stringField("position"),
    isForced: fields.force === true,
    ids,
    sampleIds,
  };
}
