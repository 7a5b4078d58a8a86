/** The Origins page: the health of each origin, and why any are ejected. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { OriginHealth } from "@wcdn/client";
import { Waypoints } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { formatQuantity, percentQuantity } from "@/format/numbers";
import { words as shellWords } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { Panel, TwoColumnLayout } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { StatusHistory } from "./changes";
import { OriginDetails, OriginNotFound } from "./details";
import { EjectDialog } from "./eject";
import { ProbeButton } from "./probe";
import { isUnavailable, originsStatus } from "./status";
import { ProbeHistoryLegend } from "./strip";
import { countRecentFetches, getId, OriginsTable } from "./table";
import { words } from "./words";

const EMPTY_ORIGIN_LIST: readonly OriginHealth[] = [];

export function OriginsPage() {
  const { name, kind } = useSearch({ from: "/origins" });
  const navigate = useNavigate();
  const health = useApiQuery("getOriginHealth", {}, { pollSeconds: 30 });
  const pool = useApiQuery("getOrigins", {}, { enabled: useCanCall("getOrigins") }).data;
  const [ejectTarget, setEjectTarget] = useState<OriginHealth>();
  const all = health.data?.items ?? EMPTY_ORIGIN_LIST;
  const named = all.find((origin) => origin.name === name && (!kind || origin.kind === kind));
  const shownKind = (kind ?? named?.kind) === "publisher" ? "publisher" : "aggregator";
  const items = useMemo(() => all.filter((origin) => origin.kind === shownKind), [all, shownKind]);
  // If the URL names no origin, open the first unavailable one.
  const selected = name ? named : items.find(isUnavailable);
  const pageStatus = health.data && originsStatus(all);
  const open = (search: { name?: string; kind?: string }) =>
    void navigate({ to: "/origins", search, resetScroll: false });
  const count = (value: string) => all.filter((origin) => origin.kind === value).length;
  const list = shownKind === "publisher" ? pool?.publishers : pool?.origins;

  const table = (
    <Panel
      title={words[shownKind]}
      note={<ProbeHistoryLegend />}
      aside={
        <SegmentedControl
          label={words.kind}
          value={shownKind}
          onChange={(kind) => open({ kind })}
          options={[
            ["aggregator", words.aggregators(count("aggregator"))],
            ["publisher", words.publishers(count("publisher"))],
          ]}
        />
      }
    >
      <QueryStateView
        query={health}
        resourceName={words.originsNoun}
        empty={() => items.length === 0 && <NoOrigins kind={shownKind} />}
      >
        {() => (
          <OriginsTable
            items={items}
            openId={selected && getId(selected)}
            open={({ name, kind }) => open({ name, kind })}
            eject={setEjectTarget}
          />
        )}
      </QueryStateView>
    </Panel>
  );
  const close = () => open({ kind: shownKind });
  const aside = selected ? (
    <OriginDetails
      health={selected}
      origin={list?.find((origin) => origin.name === selected.name)}
      isOnly={items.length === 1}
      eject={setEjectTarget}
      close={name ? close : undefined}
    />
  ) : (
    name && health.data && <OriginNotFound name={name} close={close} />
  );
  return (
    <>
      <PageHeader
        name={shellWords.pages.origins}
        tone={pageStatus?.tone ?? "ok"}
        summary={pageStatus?.summary}
        detail={pageStatus?.detail}
        actions={all.length > 0 && <ProbeButton />}
      />
      {aside ? (
        <TwoColumnLayout aside={aside}>
          {table}
          {all.length > 0 && <StatusHistory origins={items} />}
        </TwoColumnLayout>
      ) : (
        <>
          {table}
          {all.length > 0 && <StatusHistory origins={items} />}
        </>
      )}
      {ejectTarget && (
        <EjectDialog
          origin={ejectTarget}
          share={formatFetchShare(ejectTarget, items)}
          close={() => setEjectTarget(undefined)}
        />
      )}
    </>
  );
}

/** Formats an origin's share of recent edge fetches. */
function formatFetchShare(
  origin: OriginHealth,
  origins: readonly OriginHealth[],
): string | undefined {
  const all = origins.reduce((sum, origin) => sum + countRecentFetches(origin), 0);
  return countRecentFetches(origin) > 0
    ? formatQuantity(percentQuantity(countRecentFetches(origin) / all))
    : undefined;
}

function NoOrigins({ kind }: { kind: "aggregator" | "publisher" }) {
  if (kind === "publisher") {
    return (
      <EmptyState
        icon={Waypoints}
        title={words.noPublishers}
        command="wcdn origins create NAME https://… --publisher"
      >
        {words.noPublishersDetail}
      </EmptyState>
    );
  }
  return (
    <EmptyState icon={Waypoints} title={words.none} command="wcdn origins create NAME https://…">
      {words.noneDetail}
    </EmptyState>
  );
}
