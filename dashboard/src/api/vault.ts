/** Resolves vault names and IDs. */

import type { Vault } from "@wcdn/client";
import { useApiQuery } from "./calls";
import { useCanCall } from "./session";

export function findVault(vaults: readonly Vault[] | undefined, nameOrId: string | undefined) {
  return vaults?.find(({ id, name }) => id === nameOrId || name === nameOrId);
}

/** Returns the first 1,000 vaults that the key can list. All callers share one request. */
export function useListedVaults(isNeeded = true): readonly Vault[] | undefined {
  const enabled = useCanCall("listVaults") && isNeeded;
  return useApiQuery("listVaults", { limit: 1_000 }, { enabled }).data?.items;
}

export function useListedVault(nameOrId: string | undefined): Vault | undefined {
  return findVault(useListedVaults(nameOrId !== undefined), nameOrId);
}
