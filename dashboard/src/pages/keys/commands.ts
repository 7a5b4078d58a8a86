/** Builds the CLI commands that create or update an API key. */

import type { Key } from "@wcdn/client";
import { wcdnCommand } from "@/format/shell";
import { hasAccess, type KeyDraft, keyFromDraft, patchFromDraft } from "./draft";

export function createKeyCommand(draft: KeyDraft): string {
  const { key } = keyFromDraft(draft);
  const days = (value: string) => value && `${value}d`;
  return wcdnCommand("keys create", [key.name || "NAME"], {
    scope: key.scopes.length > 0 ? key.scopes : "SCOPE",
    tenant: key.owners,
    vault: hasAccess(draft) ? key.vaults : "VAULT",
    "member-only": key.memberOnly,
    "all-tenants": key.allTenants,
    network: key.networks,
    "rotate-every": days(draft.rotationDays) || undefined,
    "expire-if-not-rotated": key.endsIfNotRotated,
    expires: (!key.endsIfNotRotated && days(draft.expiryDays)) || undefined,
    "rate-limit": key.perMinute,
    "max-file": key.maxFile && `${key.maxFile}B`,
    "max-bytes": key.maxBytes && `${key.maxBytes}B`,
  });
}

/** Builds the update command with only the changed settings. */
export function updateKeyCommand(
  { id }: Pick<Key, "id">,
  draft: KeyDraft,
  before: KeyDraft,
): string {
  const { patch, problems } = patchFromDraft(draft, before);
  const limit = (field: "perMinute" | "maxFile" | "maxBytes", unit: string) => {
    const value = patch[field];
    if (value === undefined || problems[field]) return undefined;
    return value === null ? "0" : `${value}${unit}`;
  };
  return wcdnCommand("keys update", [id], {
    scope: patch.scopes,
    tenant: patch.owners,
    "any-tenant": patch.owners?.length === 0,
    vault: patch.vaults,
    "any-vault": patch.vaults?.length === 0,
    [`member-only=${patch.memberOnly}`]: patch.memberOnly !== undefined,
    network: patch.networks,
    "any-network": patch.networks?.length === 0,
    "rate-limit": limit("perMinute", ""),
    "max-file": limit("maxFile", "B"),
    "max-bytes": limit("maxBytes", "B"),
  });
}
