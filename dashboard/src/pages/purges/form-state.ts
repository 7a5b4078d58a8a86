/** State of the purge form, and its conversion to an API request. */

import type { Invalidation } from "@wcdn/client";
import { wcdn, wcdnWithIds } from "@/format/shell";

export interface PurgeForm {
  of: "ids" | "files" | "all";
  ids: string;
  vault: string;
  prefix: string;
  tag: string;
  force: boolean;
}

export const EMPTY_FORM: PurgeForm = {
  of: "ids",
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
export function toInvalidation({ of, ids, vault, prefix, tag, force }: PurgeForm): Invalidation {
  const forced = force ? { force } : {};
  if (of === "all") return { all: true, ...forced };
  if (of === "ids") return { ids: parseIds(ids), ...forced };
  return {
    ...(vault.trim() && { vault: vault.trim() }),
    // The prefix is not trimmed, because names may begin or end with spaces.
    ...(prefix && { prefix }),
    ...(tag.trim() && { tag: tag.trim() }),
    ...forced,
  };
}

/** Returns whether the form selects anything. A file purge without filters would purge all files. */
export function hasSelection(typed: PurgeForm): boolean {
  if (typed.of === "all") return true;
  if (typed.of === "ids") return parseIds(typed.ids).length > 0;
  return [typed.vault, typed.prefix, typed.tag].some((it) => it.trim() !== "");
}

/** Returns the equivalent CLI command. */
export function toCliCommand(typed: PurgeForm): string {
  const { all, ids, vault, prefix, tag, force } = toInvalidation(typed);
  const how = { force, wait: true };
  if (ids) return wcdnWithIds("purge", ids, how);
  if (all) return wcdn("purge", [], { all, ...how });
  const files = hasSelection(typed) ? { vault, prefix, tag } : { vault: "VAULT" };
  return wcdn("purge", [], { ...files, ...how });
}
