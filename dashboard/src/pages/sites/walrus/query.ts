/** The list of Walrus Sites, and whether the API key may see it. */

import type { WalrusSites } from "@wcdn/client";
import { useApiList } from "@/api/calls";
import { useCanCall } from "@/api/session";

export type WalrusSitesQuery = ReturnType<typeof useWalrusSites>;

export function useWalrusSites() {
  const isAllowed = useCanCall("listWalrusSites");
  const options = { pollSeconds: 10, enabled: isAllowed };
  const list = useApiList("listWalrusSites", { limit: 1_000 }, options);
  const domain = (list.data?.pages[0] as WalrusSites | undefined)?.domain;
  return { ...list, isAllowed, domain };
}
