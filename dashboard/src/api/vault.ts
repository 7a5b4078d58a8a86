/** Resolves vault names and IDs. */

import type { Vault } from "@wcdn/client";
import { useApiQuery } from "./calls";
import { useCanCall } from "./session";

export function findVault(vaults: readonly Vault[] | undefined, nameOrId: string | undefined) {
  return vaults?.find(({ id, name }) => id === nameOrId || name === nameOrId);
}

/** Finds a vault among the first 1,000 that the key can list. All callers share one request. */
export function useListedVault(nameOrId: string | undefined): Vault | undefined {
  const enabled = useCanCall("listVaults") && nameOrId !== undefined;
  const { data } = useApiQuery("listVaults", { limit: 1_000 }, { enabled });
  return findVault(data?.items, nameOrId);
}
