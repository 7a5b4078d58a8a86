/** Loads the overview's data, limited to what the key may read. */

import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { useTrafficQuery } from "@/api/traffic";
import { useViewFilter } from "@/api/view";
import { overviewStatus } from "./status";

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
  const status = overviewStatus({ nodes, origins, total: traffic.data?.total });
  return { region, nodes, origins, traffic, status, canReadNodes, canReadTraffic };
}
