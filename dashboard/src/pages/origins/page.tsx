/** The Origins page: the health of each origin, and why any are ejected. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { OriginHealth } from "@wcdn/client";
import { Waypoints } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { formatQuantity, percent } from "@/format/numbers";
import { words as frame } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { Columns, Panel } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { EmptyState, StateView } from "@/ui/state-view";
import { StatusHistory } from "./changes";
import { OriginDetails, OriginNotFound } from "./details";
import { EjectDialog } from "./eject";
import { ProbeButton } from "./probe";
import { isUnavailable, originsStatus } from "./status";
import { ProbeStripLegend } from "./strip";
import { fetchCount, idOf, OriginsTable } from "./table";
import { words } from "./words";

const NO_ORIGINS: readonly OriginHealth[] = [];

export function Origins() {
  const { name, kind } = useSearch({ from: "/origins" });
  const navigate = useNavigate();
  const health = useApiQuery("getOriginHealth", {}, { every: 30 });
  const pool = useApiQuery("getOrigins", {}, { enabled: useCanCall("getOrigins") }).data;
  const [asked, ask] = useState<OriginHealth>();
  const all = health.data?.items ?? NO_ORIGINS;
  const named = all.find((it) => it.name === name && (!kind || it.kind === kind));
  const shownKind = (kind ?? named?.kind) === "publisher" ? "publisher" : "aggregator";
  const items = useMemo(() => all.filter((it) => it.kind === shownKind), [all, shownKind]);
  // If the URL names no origin, open the first unavailable one.
  const one = name ? named : items.find(isUnavailable);
  const said = health.data && originsStatus(all);
  const open = (search: { name?: string; kind?: string }) =>
    void navigate({ to: "/origins", search, resetScroll: false });
  const count = (of: string) => all.filter((it) => it.kind === of).length;
  const list = shownKind === "publisher" ? pool?.publishers : pool?.origins;

  const table = (
    <Panel
      title={words[shownKind]}
      note={<ProbeStripLegend />}
      aside={
        <SegmentedControl
          label={words.kind}
          value={shownKind}
          change={(kind) => open({ kind })}
          of={[
            ["aggregator", words.aggregators(count("aggregator"))],
            ["publisher", words.publishers(count("publisher"))],
          ]}
        />
      }
    >
      <StateView
        query={health}
        what={words.theOrigins}
        empty={() => items.length === 0 && <Empty kind={shownKind} />}
      >
        {() => (
          <OriginsTable
            items={items}
            openId={one && idOf(one)}
            open={({ name, kind }) => open({ name, kind })}
            eject={ask}
          />
        )}
      </StateView>
    </Panel>
  );
  const close = () => open({ kind: shownKind });
  const aside = one ? (
    <OriginDetails
      health={one}
      origin={list?.find((it) => it.name === one.name)}
      isOnly={items.length === 1}
      eject={ask}
      close={name ? close : undefined}
    />
  ) : (
    name && health.data && <OriginNotFound name={name} close={close} />
  );
  return (
    <>
      <PageHeader
        name={frame.pages.origins}
        tone={said?.tone ?? "ok"}
        sentence={said?.sentence}
        detail={said?.detail}
        actions={all.length > 0 && <ProbeButton />}
      />
      {aside ? (
        <Columns aside={aside}>
          {table}
          {all.length > 0 && <StatusHistory of={items} />}
        </Columns>
      ) : (
        <>
          {table}
          {all.length > 0 && <StatusHistory of={items} />}
        </>
      )}
      {asked && (
        <EjectDialog
          origin={asked}
          share={formatFetchShare(asked, items)}
          close={() => ask(undefined)}
        />
      )}
    </>
  );
}

/** Formats an origin's share of recent edge fetches. */
function formatFetchShare(origin: OriginHealth, of: readonly OriginHealth[]): string | undefined {
  const all = of.reduce((sum, it) => sum + fetchCount(it), 0);
  return fetchCount(origin) > 0 ? formatQuantity(percent(fetchCount(origin) / all)) : undefined;
}

function Empty({ kind }: { kind: "aggregator" | "publisher" }) {
  if (kind === "publisher") {
    return (
      <EmptyState
        icon={Waypoints}
        title={words.noPublishers}
        line="wcdn origins add NAME https://… --publisher"
      >
        {words.noPublishersDetail}
      </EmptyState>
    );
  }
  return (
    <EmptyState icon={Waypoints} title={words.none} line="wcdn origins add NAME https://…">
      {words.noneDetail}
    </EmptyState>
  );
}
