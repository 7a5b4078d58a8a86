/** Loads the overview's data, limited to what the key may read. */

import { type ParamsOf, useApiQuery } from "@/api/calls";
import { type Operation, useCanCall } from "@/api/session";
import { useTrafficQuery } from "@/api/traffic";
import { useViewFilter } from "@/api/view";
import { healthStatus, trafficStatus } from "./status";

export function useOverviewData() {
  const { region } = useViewFilter();
  const canReadNodes = useCanCall("listNodes");
  const canReadOrigins = useCanCall("getOriginHealth");
  const canReadTraffic = useCanCall("getTraffic");
  const all = useApiQuery("listNodes", {}, { pollSeconds: 10, enabled: canReadNodes }).data?.items;
  const brief = { brief: true };
  const origins = useApiQuery("getOriginHealth", brief, {
    pollSeconds: 30,
    enabled: canReadOrigins,
  }).data?.items;
  const traffic = useTrafficQuery({ region }, { enabled: canReadTraffic });
  const nodes = region ? all?.filter((node) => node.region === region) : all;
  const statusQuery = useApiQuery("getStatus", {}, { pollSeconds: 10, enabled: canReadNodes });
  // After an error, the previous response would claim a health that is no longer known.
  const health = (!statusQuery.isError && statusQuery.data?.health) || undefined;
  const status = canReadNodes
    ? healthStatus(health, statusQuery.isPending)
    : trafficStatus(traffic.data?.total);
  return { region, nodes, origins, traffic, health, status, canReadNodes, canReadTraffic };
}

/** The largest page that the API returns. The overview sorts and counts the items itself. */
const PAGE_SIZE = 1_000;

/** Loads the key's sites, vaults and usage. A query that the key may not make is undefined. */
export function useContentData() {
  return {
    sites: useQueryIfAllowed("listSites", { limit: PAGE_SIZE }),
    vaults: useQueryIfAllowed("listVaults", { limit: PAGE_SIZE, excludeSites: true }),
    usage: useQueryIfAllowed("getUsageSummary", {}),
  };
}

function useQueryIfAllowed<Name extends Operation>(name: Name, params: ParamsOf<Name>) {
  const enabled = useCanCall(name);
  const query = useApiQuery(name, params, { pollSeconds: 60, enabled });
  return enabled ? query : undefined;
}
