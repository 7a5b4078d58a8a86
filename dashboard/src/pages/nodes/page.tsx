/** The Nodes page: each node's region, health and event lag. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { Node } from "@wcdn/client";
import { Server } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useLiveTraffic } from "@/api/live-traffic";
import { useView } from "@/api/view";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { Columns, Panel } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { CordonDialog } from "./cordon";
import { NodeDetails } from "./details";
import { RegionMap } from "./map";
import { eventLag } from "./node-state";
import { Regions } from "./regions";
import { nodesStatus } from "./status";
import { type NodeRow, NodesTable } from "./table";
import { words } from "./words";

export function Nodes() {
  const { node: chosen } = useSearch({ from: "/nodes" });
  const { region, show } = useView();
  const navigate = useNavigate();
  const nodes = useApiQuery("listNodes", {}, { every: 10 });
  const second = useLiveTraffic().at(-1);
  const [asked, ask] = useState<Node>();
  const { items, head } = nodes.data ?? {};
  const all = useMemo(
    () =>
      (items ?? []).map((node): NodeRow => {
        const live = second?.nodes.find((it) => it.node === node.node);
        return { node, live, behind: eventLag(node.applied, head) };
      }),
    [items, head, second],
  );
  const rows = useMemo(
    () => all.filter(({ node }) => !region || node.region === region),
    [all, region],
  );
  const said = nodes.data && nodesStatus(rows.map(({ node }) => node));
  const open = (node?: string) =>
    void navigate({ to: "/nodes", search: node ? { node } : {}, resetScroll: false });
  const one = all.find(({ node }) => node.node === chosen);
  const table = (
    <Panel title={words.nodes} note={second ? undefined : words.notNow}>
      <StateView
        query={nodes}
        what={words.theNodes}
        empty={() =>
          rows.length === 0 && <Empty region={region} showAll={() => show({ region: undefined })} />
        }
      >
        {() => <NodesTable rows={rows} openId={chosen} open={open} cordon={ask} />}
      </StateView>
    </Panel>
  );
  return (
    <>
      <PageHeader
        name={frame.pages.nodes}
        tone={said?.tone ?? "ok"}
        sentence={said && rows.length > 0 ? said.sentence : ""}
        detail={rows.length > 0 && said?.detail}
      />
      {chosen && nodes.data ? (
        <Columns
          aside={
            <NodeDetails name={chosen} row={one} head={head} close={() => open()} cordon={ask} />
          }
        >
          {table}
          <Regions rows={all} />
          <RegionMap rows={all} />
        </Columns>
      ) : (
        <>
          {table}
          <Regions rows={all} />
          <RegionMap rows={all} />
        </>
      )}
      {asked && <CordonDialog node={asked} nodes={items ?? []} close={() => ask(undefined)} />}
    </>
  );
}

function Empty({ region, showAll }: { region: string | undefined; showAll: () => void }) {
  if (!region) {
    return (
      <EmptyState icon={Server} title={words.empty}>
        {words.emptyDetail}
      </EmptyState>
    );
  }
  const actions = <Button onClick={showAll}>{words.allRegions}</Button>;
  return (
    <EmptyState icon={Server} title={words.emptyRegion(region)} actions={actions}>
      {words.emptyRegionDetail}
    </EmptyState>
  );
}
