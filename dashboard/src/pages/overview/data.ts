/** Loads the overview's data, limited to what the key may read. */

import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { useTraffic } from "@/api/traffic";
import { useView } from "@/api/view";
import { overviewStatus } from "./status";

export function useOverviewData() {
  const { region } = useView();
  const seesNodes = useCanCall("listNodes");
  const seesOrigins = useCanCall("getOriginHealth");
  const seesTraffic = useCanCall("getTraffic");
  const all = useApiQuery("listNodes", {}, { every: 10, enabled: seesNodes }).data?.items;
  const brief = { brief: true };
  const origins = useApiQuery("getOriginHealth", brief, { every: 30, enabled: seesOrigins }).data
    ?.items;
  const traffic = useTraffic({ region }, { enabled: seesTraffic });
  const nodes = region ? all?.filter((node) => node.region === region) : all;
  const said = overviewStatus({ nodes, origins, total: traffic.data?.total });
  return { region, nodes, origins, traffic, said, seesNodes, seesTraffic };
}
