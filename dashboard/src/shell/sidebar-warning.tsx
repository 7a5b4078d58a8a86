/** Warning counts shown next to sidebar entries. */

import { TriangleAlert } from "lucide-react";
import type { ReactNode } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { isServing } from "@/format/nodes";
import type { NavSection } from "./sections";

export function SidebarWarning({ path }: { path: NavSection["to"] }) {
  switch (path) {
    case "/alerts":
      return <AlertsWarning />;
    case "/nodes":
      return <NodesWarning />;
    case "/origins":
      return <OriginsWarning />;
    default:
      return null;
  }
}

function AlertsWarning() {
  const { data } = useApiQuery(
    "listAlerts",
    {},
    { pollSeconds: 30, enabled: useCanCall("listAlerts") },
  );
  const open = data?.items.filter((alert) => !alert.silenced).length ?? 0;
  return open > 0 && <WarningCount>{open}</WarningCount>;
}

function NodesWarning() {
  const { data } = useApiQuery(
    "listNodes",
    {},
    { pollSeconds: 10, enabled: useCanCall("listNodes") },
  );
  const nodes = data?.items ?? [];
  const serving = nodes.filter(isServing).length;
  return serving < nodes.length && <WarningCount>{`${serving}/${nodes.length}`}</WarningCount>;
}

function OriginsWarning() {
  const enabled = useCanCall("getOriginHealth");
  const { data } = useApiQuery("getOriginHealth", { brief: true }, { pollSeconds: 30, enabled });
  const origins = data?.items ?? [];
  const available = origins.filter(
    ({ state }) => state === "healthy" || state === "degraded",
  ).length;
  return (
    available < origins.length && <WarningCount>{`${available}/${origins.length}`}</WarningCount>
  );
}

function WarningCount({ children }: { children: ReactNode }) {
  return (
    <span className="ml-auto inline-flex items-center gap-[3px] text-xs font-semibold text-warn">
      <TriangleAlert aria-hidden className="size-3.5 stroke-2" />
      {children}
    </span>
  );
}
