/** The Edges page: each node's region, health and event lag. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { Node } from "@wcdn/client";
import { Server } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useLiveTraffic } from "@/api/live-traffic";
import { useViewFilter } from "@/api/view";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { Panel, TwoColumnLayout } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { CordonDialog } from "./cordon";
import { NodeDetails } from "./details";
import { RegionMap } from "./map";
import { countUnappliedEvents } from "./node-state";
import { RegionSummaryPanel } from "./regions";
import { nodesStatus } from "./status";
import { type NodeRow, NodesTable } from "./table";
import { words } from "./words";

export function NodesPage() {
  const { node: selected } = useSearch({ from: "/nodes" });
  const { region, setView } = useViewFilter();
  const navigate = useNavigate();
  const nodes = useApiQuery("listNodes", {}, { pollSeconds: 10 });
  const latestSample = useLiveTraffic().at(-1);
  const [cordonTarget, setCordonTarget] = useState<Node>();
  const { items, head } = nodes.data ?? {};
  const all = useMemo(
    () =>
      (items ?? []).map((node): NodeRow => {
        const live = latestSample?.nodes.find((candidate) => candidate.node === node.node);
        return { node, live, lag: countUnappliedEvents(node.applied, head) };
      }),
    [items, head, latestSample],
  );
  const rows = useMemo(
    () => all.filter(({ node }) => !region || node.region === region),
    [all, region],
  );
  const pageStatus = nodes.data && nodesStatus(rows.map(({ node }) => node));
  const open = (node?: string) =>
    void navigate({ to: "/nodes", search: node ? { node } : {}, resetScroll: false });
  const selectedRow = all.find(({ node }) => node.node === selected);
  const table = (
    <Panel title={words.nodes} note={latestSample ? undefined : words.waitingForMetrics}>
      <QueryStateView
        query={nodes}
        resourceName={words.nodesNoun}
        empty={() =>
          rows.length === 0 && (
            <NoNodes region={region} showAll={() => setView({ region: undefined })} />
          )
        }
      >
        {() => <NodesTable rows={rows} openId={selected} open={open} cordon={setCordonTarget} />}
      </QueryStateView>
    </Panel>
  );
  return (
    <>
      <PageHeader
        name={shellWords.pages.nodes}
        tone={pageStatus?.tone ?? "ok"}
        summary={pageStatus && rows.length > 0 ? pageStatus.summary : ""}
        detail={rows.length > 0 && pageStatus?.detail}
      />
      {selected && nodes.data ? (
        <TwoColumnLayout
          aside={
            <NodeDetails
              name={selected}
              row={selectedRow}
              head={head}
              close={() => open()}
              cordon={setCordonTarget}
            />
          }
        >
          {table}
          <RegionSummaryPanel rows={all} />
          <RegionMap rows={all} />
        </TwoColumnLayout>
      ) : (
        <>
          {table}
          <RegionSummaryPanel rows={all} />
          <RegionMap rows={all} />
        </>
      )}
      {cordonTarget && (
        <CordonDialog
          node={cordonTarget}
          nodes={items ?? []}
          close={() => setCordonTarget(undefined)}
        />
      )}
    </>
  );
}

function NoNodes({ region, showAll }: { region: string | undefined; showAll: () => void }) {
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
