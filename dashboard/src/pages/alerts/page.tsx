/** The Alerts page: firing and resolved alerts, rules, channels and silences. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { Alert } from "@wcdn/client";
import { Bell } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList, useApiQuery } from "@/api/calls";
import { words as shellWords } from "@/shell/words";
import { CloseButton } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { Panel, PanelBody, TwoColumnLayout } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { ChannelsPanel } from "./channels";
import { SelfHealingPanel } from "./healing";
import { AlertHistoryTable } from "./history";
import { AlertItem } from "./item";
import { RulesPanel } from "./rules";
import { SilenceDialog, SilencesPanel } from "./silences";
import { alertsStatus } from "./status";
import { words } from "./words";

export function AlertsPage() {
  const { id } = useSearch({ from: "/alerts" });
  const navigate = useNavigate();
  const firingQuery = useApiQuery("listAlerts", {}, { pollSeconds: 10 });
  const all = useApiList("listAlerts", { ended: true }, { pollSeconds: 30 });
  const rules = useApiQuery("listRules").data?.items;
  const channels = useApiQuery("listChannels").data?.items;
  const [silenceTarget, setSilenceTarget] = useState<Alert | "new">();
  const resolved = useMemo(() => all.items?.filter(({ endedAt }) => endedAt) ?? [], [all.items]);
  const firing = firingQuery.data?.items;
  const pageStatus = firing && alertsStatus([...firing, ...resolved], channels?.length);
  const choose = (id?: string) =>
    void navigate({ to: "/alerts", search: id ? { id } : {}, resetScroll: false });
  const item = (alert: Alert) => (
    <AlertItem
      key={alert.id}
      alert={alert}
      note={rules?.find(({ name }) => name === alert.rule)?.note}
      silence={setSilenceTarget}
      isSelected={alert.id === id}
    />
  );
  const isOpen = firing?.some((alert) => alert.id === id);
  return (
    <>
      <PageHeader
        name={shellWords.pages.alerts}
        tone={pageStatus?.tone ?? "ok"}
        summary={pageStatus?.summary}
        detail={pageStatus?.detail}
      />
      {id && firing && all.items && !isOpen && (
        <Panel title={words.selectedTitle} aside={<CloseButton close={() => choose()} />}>
          {resolved.filter((alert) => alert.id === id).map(item)}
          {!resolved.some((alert) => alert.id === id) && (
            <EmptyState icon={Bell} title={words.notFound}>
              {words.notFoundDetail}
            </EmptyState>
          )}
        </Panel>
      )}
      <Panel title={words.firingTitle}>
        <QueryStateView
          query={firingQuery}
          resourceName={words.alertsNoun}
          empty={({ items }) =>
            items.length === 0 && (
              <PanelBody className="text-muted-foreground">{words.noneFiring}</PanelBody>
            )
          }
        >
          {({ items }) => <div className="divide-y">{items.map(item)}</div>}
        </QueryStateView>
      </Panel>
      <TwoColumnLayout
        aside={
          <>
            <ChannelsPanel />
            <SilencesPanel onCreate={() => setSilenceTarget("new")} />
            <SelfHealingPanel />
          </>
        }
      >
        <Panel title={words.resolvedTitle}>
          <QueryStateView
            query={{ ...all, data: all.items }}
            resourceName={words.alertsNoun}
            empty={() =>
              resolved.length === 0 && (
                <PanelBody className="text-muted-foreground">{words.noneResolved}</PanelBody>
              )
            }
          >
            {() => (
              <AlertHistoryTable items={resolved} pagination={all} openId={id} open={choose} />
            )}
          </QueryStateView>
        </Panel>
        <RulesPanel />
      </TwoColumnLayout>
      {silenceTarget && (
        <SilenceDialog alert={silenceTarget} close={() => setSilenceTarget(undefined)} />
      )}
    </>
  );
}
