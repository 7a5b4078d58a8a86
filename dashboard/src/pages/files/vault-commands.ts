/** Builds the CLI commands that create or update a vault. */

import type { Vault } from "@wcdn/client";
import { changedFields, hasChanges } from "@/api/snapshot";
import { wcdnCommand } from "@/format/shell";

/** Values of the vault form. Settings that a Tusky backend manages are omitted. */
export interface VaultFormValues {
  name: string;
  access: string;
  /** Present only if the user requests it in this form. The request cannot be undone. */
  serverSideEncryption?: true;
  site: boolean;
  compress: boolean;
  maxBytes: number | null;
  renew?: boolean;
  epochs?: number | null;
  batch?: boolean;
  batchDelay?: number | null;
  /** Omitted for a new vault until it is chosen, because the default depends on encryption. */
  repack?: boolean;
}

/** Default settings of a new vault. */
const VAULT_DEFAULTS: Omit<VaultFormValues, "name"> = {
  access: "private",
  site: false,
  compress: false,
  maxBytes: null,
  renew: true,
  epochs: null,
  batch: true,
};

/** Builds the create command with only the settings that differ from the defaults. */
export function createVaultCommand({ name, ...values }: VaultFormValues): string {
  const options = vaultCliOptions(changedFields(values, VAULT_DEFAULTS));
  return wcdnCommand("vaults create", [name || "NAME"], options);
}

export function createEncryptedVaultCommand(name: string): string {
  return wcdnCommand("vaults create", [name || "NAME"], { encrypted: true });
}

/** Builds the update command with only the changed settings. Returns "" if nothing changed. */
export function updateVaultCommand(vault: Vault, values: VaultFormValues): string {
  const change = vaultPatch(vault, values);
  if (!hasChanges(change)) return "";
  return wcdnCommand("vaults update", [vault.name], vaultCliOptions(change));
}

/** Returns the settings that the form changes. */
export function vaultPatch(vault: Vault, values: VaultFormValues): Partial<VaultFormValues> {
  // A request for encryption also changes a vault that has it only because it is not public.
  return changedFields(values, { ...vault, serverSideEncryption: false });
}

function vaultCliOptions({
  name,
  access,
  serverSideEncryption,
  site,
  compress,
  maxBytes,
  renew,
  epochs,
  batch,
  batchDelay,
  repack,
}: Partial<VaultFormValues>) {
  return {
    name,
    access,
    "server-side-encryption": serverSideEncryption,
    ...booleanCliOption("website", site),
    ...booleanCliOption("compress", compress),
    ...booleanCliOption("renew", renew),
    epochs: epochs === null ? 0 : epochs,
    ...booleanCliOption("batch", batch),
    "batch-delay": batchDelay === undefined ? undefined : `${batchDelay ?? 0}s`,
    ...booleanCliOption("repack", repack),
    "max-bytes": maxBytes === null ? 0 : maxBytes && `${maxBytes}B`,
  };
}

/** Builds a boolean option: `--name` for true, and an explicit `--name=false` for false. */
function booleanCliOption(name: string, value: boolean | undefined): Record<string, true> {
  if (value === undefined) return {};
  return { [value ? name : `${name}=false`]: true };
}
