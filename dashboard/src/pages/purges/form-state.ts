/** State of the purge form, and its conversion to an API request. */

import type { Invalidation } from "@wcdn/client";
import { wcdnCommand, wcdnCommandWithIds } from "@/format/shell";

export interface PurgeFormValues {
  type: "ids" | "files" | "all";
  ids: string;
  vault: string;
  prefix: string;
  tag: string;
  force: boolean;
}

export const EMPTY_FORM: PurgeFormValues = {
  type: "ids",
  ids: "",
  vault: "",
  prefix: "",
  tag: "",
  force: false,
};

/** Parses unique IDs separated by newlines, spaces or commas. */
export function parseIds(text: string): string[] {
  return [...new Set(text.split(/[\s,]+/).filter(Boolean))];
}

/** Builds the request from the selected purge type's fields, ignoring input for the other types. */
export function toPurgeRequest({
  type,
  ids,
  vault,
  prefix,
  tag,
  force,
}: PurgeFormValues): Invalidation {
  const forced = force ? { force } : {};
  if (type === "all") return { all: true, ...forced };
  if (type === "ids") return { ids: parseIds(ids), ...forced };
  return {
    ...(vault.trim() && { vault: vault.trim() }),
    // The prefix is not trimmed, because names may begin or end with spaces.
    ...(prefix && { prefix }),
    ...(tag.trim() && { tag: tag.trim() }),
    ...forced,
  };
}

/** Returns whether the form selects anything. A file purge without filters would purge all files. */
export function hasPurgeTarget(values: PurgeFormValues): boolean {
  if (values.type === "all") return true;
  if (values.type === "ids") return parseIds(values.ids).length > 0;
  return [values.vault, values.prefix, values.tag].some((value) => value.trim() !== "");
}

/** Returns the equivalent CLI command. */
export function toCliCommand(values: PurgeFormValues): string {
  const { all, ids, vault, prefix, tag, force } = toPurgeRequest(values);
  const options = { force, wait: true };
  if (ids) return wcdnCommandWithIds("purge", ids, options);
  if (all) return wcdnCommand("purge", [], { all, ...options });
  const files = hasPurgeTarget(values) ? { vault, prefix, tag } : { vault: "VAULT" };
  return wcdnCommand("purge", [], { ...files, ...options });
}
