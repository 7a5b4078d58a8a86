/** Builds the CLI commands that create or update a vault. */

import type { Vault } from "@wcdn/client";
import { wcdn } from "@/format/shell";

/** Values of the vault form. Settings that a Tusky backend manages are omitted. */
export interface VaultFormValues {
  name: string;
  access: string;
  site: boolean;
  maxBytes: number | null;
  renew?: boolean;
  epochs?: number | null;
}

/** Default settings of a new vault. */
const DEFAULTS: Omit<VaultFormValues, "name"> = {
  access: "public",
  site: false,
  maxBytes: null,
  renew: false,
  epochs: null,
};

export function createVaultCommand({ name, ...values }: VaultFormValues): string {
  return wcdn("vaults create", [name || "NAME"], optionsOf(changedFields(values, DEFAULTS)));
}

export function createEncryptedVaultCommand(name: string): string {
  return wcdn("vaults create", [name || "NAME"], { encrypted: true });
}

/** Builds the update command with only the changed settings. Returns "" if nothing changed. */
export function updateVaultCommand(vault: Vault, values: VaultFormValues): string {
  const change = changedFields(values, vault);
  if (Object.keys(change).length === 0) return "";
  return wcdn("vaults update", [vault.name], optionsOf(change));
}

/** Returns the form values that differ from `current`. */
export function changedFields(
  values: Partial<VaultFormValues>,
  current: object,
): Partial<VaultFormValues> {
  const before = new Map(Object.entries(current));
  return Object.fromEntries(
    Object.entries(values).filter(([field, value]) => value !== (before.get(field) ?? null)),
  );
}

function optionsOf({ name, access, site, maxBytes, renew, epochs }: Partial<VaultFormValues>) {
  return {
    name,
    access,
    ...flag("site", site),
    ...flag("renew", renew),
    epochs: epochs === null ? 0 : epochs,
    "max-bytes": maxBytes === null ? 0 : maxBytes && `${maxBytes}B`,
  };
}

/** Builds a boolean option: `--name` for true, and an explicit `--name=false` for false. */
function flag(name: string, value: boolean | undefined): Record<string, true> {
  if (value === undefined) return {};
  return { [value ? name : `${name}=false`]: true };
}
