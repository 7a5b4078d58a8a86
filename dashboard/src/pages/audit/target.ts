/** Works out a readable name for the target of an audit entry, which the log stores as an ID. */

import type { AuditEntry } from "@wcdn/client";
import { isRecord } from "./difference";
import { words } from "./words";

export interface AuditTarget {
  /** The name, or the fallback if `lookup` finds none. */
  text: string;
  /** A vault, file or blob whose name the entry does not record. */
  lookup?: string;
  /** How many other files or blobs the action applied to. */
  others?: number;
}

const { target: labels } = words;

const RESOURCE_ID_PATTERN = /^[a-z]{3}_\w+$/;
const BLOB_ID_PATTERN = /^[\w-]{43}([\w-]{7})?$/;

const stringOrEmpty = (value: unknown) => (typeof value === "string" ? value : "");
const numberOrZero = (value: unknown) => (typeof value === "number" ? value : 0);

/** A rejected or failed request stores its error code in place of a target. */
export function errorCode({ outcome, target }: AuditEntry): string | undefined {
  return outcome !== "done" && target && /^[A-Z][A-Z_]+$/.test(target) ? target : undefined;
}

/** Returns the name that the entry itself records for its target. */
export function recordedTargetName({ action, detail }: AuditEntry): string | undefined {
  // In these entries, `name` is the member's name and the target is the vault.
  if (/^(member|invitation)\./.test(action)) return undefined;
  const fields = { ...(isRecord(detail.after) && detail.after), ...detail };
  if (/^(alert|silence)\./.test(action) && "rule" in fields) {
    const parts = [stringOrEmpty(fields.rule), stringOrEmpty(fields.subject)].filter(Boolean);
    return parts.join(": ") || labels.allAlerts;
  }
  if (/^(site|domain)\./.test(action)) {
    // The target is the site's vault, so a domain's entry names both the host and the site.
    const [site, host] = [stringOrEmpty(fields.site), stringOrEmpty(fields.host)];
    return (host ? `${host} (${site})` : site) || undefined;
  }
  if (["file.expire", "alert.acknowledge"].includes(action) && Array.isArray(detail.vaults)) {
    return detail.vaults.map(stringOrEmpty).join(", ") || undefined;
  }
  const onSite = stringOrEmpty(fields.site) + stringOrEmpty(fields.path);
  if (action.startsWith("file.") && onSite) return onSite;
  const [vault, name] = [stringOrEmpty(fields.vault), stringOrEmpty(fields.name)];
  if (action.startsWith("file.") && vault && name) return `${vault}/${name}`;
  return name || undefined;
}

/** Collects names by ID, so that deleted objects keep their names. Entries come newest first. */
export function collectTargetNamesById(entries: readonly AuditEntry[]): Map<string, string> {
  const names = new Map<string, string>();
  for (const entry of entries.toReversed()) {
    // A host name must not replace the name of the site's vault.
    const name = entry.action.startsWith("domain.") ? undefined : recordedTargetName(entry);
    if (name && entry.target) names.set(entry.target, name);
  }
  return names;
}

export function describeTarget(entry: AuditEntry): AuditTarget {
  const { action, detail } = entry;
  const code = errorCode(entry);
  if (code) return { text: labels.reason(code) };
  const name = recordedTargetName(entry);
  if (name) return { text: name };
  if (action === "origins") return { text: labels.origins };
  if (action === "purge" && detail.all === true) return { text: labels.everything };
  if ("trashedBeforeMs" in detail) return { text: labels.trash };
  // A purge by vault, prefix or tag records its selector.
  if (typeof detail.files === "string") return { text: detail.files };
  const first = stringOrEmpty(Array.isArray(detail.some) ? detail.some[0] : detail.vault);
  const count = numberOrZero(detail.ids) || numberOrZero(detail.files);
  if (!first && numberOrZero(detail.ids) > 0) return { text: labels.blobs(count) };
  const id = first || entry.target || "";
  const isId = RESOURCE_ID_PATTERN.test(id) || BLOB_ID_PATTERN.test(id);
  return {
    text: id,
    ...(isId && { lookup: id }),
    ...(first && count > 1 && { others: count - 1 }),
  };
}
