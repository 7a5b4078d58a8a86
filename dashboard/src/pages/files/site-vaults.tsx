/** Keeps the vaults of hosted sites out of lists, and points links to them at the site's page. */

import { Link } from "@tanstack/react-router";
import type { Vault } from "@wcdn/client";
import { useApiQuery } from "@/api/calls";
import { findVault } from "@/api/vault";
import { buttonVariants } from "@/ui/button";
import { Notice } from "@/ui/notice";
import { words } from "./words";

/** Parameters of `listVaults` for the vaults that users manage themselves. */
export const WITHOUT_SITE_VAULTS = { limit: 1_000, excludeSites: true };

/** Returns the vault if it belongs to a site. Sends a request only if the loaded list lacks it. */
export function useSiteVault(listed: readonly Vault[] | undefined, idOrName: string | undefined) {
  const enabled = Boolean(idOrName && listed && !findVault(listed, idOrName));
  const { data, isPlaceholderData } = useApiQuery("getVault", { id: idOrName ?? "" }, { enabled });
  return enabled && !isPlaceholderData && data?.hostedSite ? data : undefined;
}

export function SiteVaultNotice({ vault }: { vault: Vault | undefined }) {
  const site = vault?.hostedSite;
  if (!site) return null;
  const open = (
    <Link to="/sites" search={{ site }} className={buttonVariants()}>
      {words.manageSite}
    </Link>
  );
  return (
    <Notice tone="warn" action={open}>
      {words.siteVault(site)}
    </Notice>
  );
}
