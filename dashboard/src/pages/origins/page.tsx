/** Which origin is ejected, and why. */

import { useNavigate } from "@tanstack/react-router";
import type { OriginHealth } from "@wcdn/client";
import { Waypoints } from "lucide-react";
import { useMemo, useState } from "react";
import { useCall } from "@/api/calls";
import { useMay } from "@/api/session";
import { percent, text } from "@/format/numbers";
import { Route } from "@/routes/origins";
import { words as frame } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { Columns, Panel } from "@/ui/panel";
import { Segments } from "@/ui/segments";
import { Blank, StateView } from "@/ui/state-view";
import { Changes } from "./changes";
import { EjectDialog } from "./eject";
import { Missing, OneOrigin } from "./one";
import { ProbeButton } from "./probe";
import { isOut, sentence } from "./sentence";
import { StripKey } from "./strip";
import { fetches, idOf, Table } from "./table";
import { words } from "./words";

const NONE: readonly OriginHealth[] = [];

export function Origins() {
  const { name, kind } = Route.useSearch();
  const navigate = useNavigate();
  const health = useCall("getOriginHealth", {}, { every: 30 });
  const pool = useCall("getOrigins", {}, { enabled: useMay("getOrigins") }).data;
  const [asked, ask] = useState<OriginHealth>();
  const all = health.data?.items ?? NONE;
  const named = all.find((it) => it.name === name && (!kind || it.kind === kind));
  const shownKind = (kind ?? named?.kind) === "publisher" ? "publisher" : "aggregator";
  const items = useMemo(() => all.filter((it) => it.kind === shownKind), [all, shownKind]);
  // Without a name, what needs a decision is open.
  const one = name ? named : items.find(isOut);
  const said = health.data && sentence(all);
  const open = (search: { name?: string; kind?: string }) =>
    void navigate({ to: "/origins", search, resetScroll: false });
  const count = (of: string) => all.filter((it) => it.kind === of).length;
  const list = shownKind === "publisher" ? pool?.publishers : pool?.origins;

  const table = (
    <Panel
      title={words[shownKind]}
      note={<StripKey />}
      aside={
        <Segments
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
          <Table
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
    <OneOrigin
      health={one}
      origin={list?.find((it) => it.name === one.name)}
      isOnly={items.length === 1}
      eject={ask}
      close={name ? close : undefined}
    />
  ) : (
    name && health.data && <Missing name={name} close={close} />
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
          {all.length > 0 && <Changes of={items} />}
        </Columns>
      ) : (
        <>
          {table}
          {all.length > 0 && <Changes of={items} />}
        </>
      )}
      {asked && (
        <EjectDialog origin={asked} share={share(asked, items)} close={() => ask(undefined)} />
      )}
    </>
  );
}

/** Of what edges fetched lately, the part that it sent. */
function share(origin: OriginHealth, of: readonly OriginHealth[]): string | undefined {
  const all = of.reduce((sum, it) => sum + fetches(it), 0);
  return fetches(origin) > 0 ? text(percent(fetches(origin) / all)) : undefined;
}

function Empty({ kind }: { kind: "aggregator" | "publisher" }) {
  if (kind === "publisher") {
    return (
      <Blank
        icon={Waypoints}
        title={words.noPublishers}
        line="wcdn origins add NAME https://… --publisher"
      >
        {words.noPublishersDetail}
      </Blank>
    );
  }
  return (
    <Blank icon={Waypoints} title={words.none} line="wcdn origins add NAME https://…">
      {words.noneDetail}
    </Blank>
  );
}
