/** The Alerts page: firing and resolved alerts, rules, channels and silences. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { Alert } from "@wcdn/client";
import { Bell } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList, useApiQuery } from "@/api/calls";
import { words as frame } from "@/shell/words";
import { CloseButton } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { Columns, Panel, PanelBody } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { Channels } from "./channels";
import { Healing } from "./healing";
import { History } from "./history";
import { AlertItem } from "./item";
import { Rules } from "./rules";
import { SilenceDialog, Silences } from "./silences";
import { alertsStatus } from "./status";
import { words } from "./words";

export function Alerts() {
  const { id } = useSearch({ from: "/alerts" });
  const navigate = useNavigate();
  const open = useApiQuery("listAlerts", {}, { every: 10 });
  const all = useApiList("listAlerts", { ended: true }, { every: 30 });
  const notes = useApiQuery("listRules").data?.items;
  const channels = useApiQuery("listChannels").data?.items;
  const [silenced, silence] = useState<Alert | "new">();
  const ended = useMemo(() => all.items?.filter(({ endedAt }) => endedAt) ?? [], [all.items]);
  const now = open.data?.items;
  const said = now && alertsStatus([...now, ...ended], channels?.length);
  const choose = (id?: string) =>
    void navigate({ to: "/alerts", search: id ? { id } : {}, resetScroll: false });
  const item = (alert: Alert) => (
    <AlertItem
      key={alert.id}
      alert={alert}
      note={notes?.find(({ name }) => name === alert.rule)?.note}
      silence={silence}
      isChosen={alert.id === id}
    />
  );
  const isOpen = now?.some((alert) => alert.id === id);
  return (
    <>
      <PageHeader
        name={frame.pages.alerts}
        tone={said?.tone ?? "ok"}
        sentence={said?.sentence}
        detail={said?.detail}
      />
      {id && now && all.items && !isOpen && (
        <Panel title={words.chosen} aside={<CloseButton close={() => choose()} />}>
          {ended.filter((alert) => alert.id === id).map(item)}
          {!ended.some((alert) => alert.id === id) && (
            <EmptyState icon={Bell} title={words.noSuch}>
              {words.noSuchDetail}
            </EmptyState>
          )}
        </Panel>
      )}
      <Panel title={words.now}>
        <StateView
          query={open}
          what={words.theAlerts}
          empty={({ items }) =>
            items.length === 0 && (
              <PanelBody className="text-muted-foreground">{words.nothingNow}</PanelBody>
            )
          }
        >
          {({ items }) => <div className="divide-y">{items.map(item)}</div>}
        </StateView>
      </Panel>
      <Columns
        aside={
          <>
            <Channels />
            <Silences make={() => silence("new")} />
            <Healing />
          </>
        }
      >
        <Panel title={words.was}>
          <StateView
            query={{ ...all, data: all.items }}
            what={words.theAlerts}
            empty={() =>
              ended.length === 0 && (
                <PanelBody className="text-muted-foreground">{words.nothingWas}</PanelBody>
              )
            }
          >
            {() => <History items={ended} more={all} openId={id} open={choose} />}
          </StateView>
        </Panel>
        <Rules />
      </Columns>
      {silenced && <SilenceDialog alert={silenced} close={() => silence(undefined)} />}
    </>
  );
}
