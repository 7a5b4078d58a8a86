/** Queries that the list of sites and a site's page share. */

import { ApiError, type TenantLimits } from "@wcdn/client";
import { useApiList, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";

/** The largest page that the API returns. */
const PAGE_SIZE = 1_000;

/** Lists all sites, or those whose name or custom domain contains `q`. */
export function useSites(q?: string) {
  return useApiList("listSites", { limit: PAGE_SIZE, q: q || undefined }, { pollSeconds: 10 });
}

export type SiteQuery = ReturnType<typeof useSite>;

/** Fetches one site. `data` is never the previously opened site, or one that the API no longer finds. */
export function useSite(name = "") {
  const options = { pollSeconds: 10, enabled: name !== "", keepPrevious: false };
  const { data, error, refetch } = useApiQuery("getSite", { site: name }, options);
  const isMissing = error instanceof ApiError && error.status === 404;
  return { data: isMissing ? undefined : data, error, refetch, isMissing };
}

/** Lists the custom domains of one site or of all sites, if the API key can read them. */
export function useDomains(site?: string, vault?: string) {
  const options = { pollSeconds: site || vault ? 10 : 30, enabled: useCanCall("listDomains") };
  return useApiList("listDomains", { site, vault, limit: PAGE_SIZE }, options);
}

/** Returns all suspensions and traffic caps. Undefined while loading, or if the API key cannot read them. */
export function useLimits(): readonly TenantLimits[] | undefined {
  const options = { pollSeconds: 60, enabled: useCanCall("getUsageSummary") };
  return useApiQuery("getUsageSummary", {}, options).data?.limits;
}
