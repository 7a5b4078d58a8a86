/** Detail panel for the selected webhook: its filters, why it is disabled, and its actions. */

import type { Webhook } from "@wcdn/client";
import { type ReactNode, useState } from "react";
import { useApiMutation } from "@/api/calls";
import { inlineName } from "@/format/escape";
import { formatInteger } from "@/format/numbers";
import { Button, CloseButton } from "@/ui/button";
import { DescriptionList } from "@/ui/description-list";
import { Time } from "@/ui/figure";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody } from "@/ui/panel";
import { toast } from "@/ui/toast";
import { UntrustedText } from "@/ui/untrusted-text";
import { StateBadge } from "./badges";
import { DeleteWebhook } from "./delete";
import { WebhookForm } from "./form";
import { RotateSecret } from "./rotate";
import { stateOf } from "./status";
import { words } from "./words";

interface Props {
  of: Webhook;
  close: () => void;
  /** Opens the delivery of a test event. */
  openDelivery: (id: string) => void;
}

const { about, test } = words;

export function WebhookDetails({ of: webhook, close, openDelivery }: Props) {
  const [asked, setAsked] = useState<"change" | "rotate" | "delete">();
  const { id, name } = webhook;
  const leave = () => setAsked(undefined);
  const outdates = ["listWebhooks", "listDeliveries"] as const;
  const change = useApiMutation("updateWebhook", {
    outdates: [...outdates],
    done: ({ enabled }) =>
      enabled ? words.enabled(inlineName(name)) : words.isOff(inlineName(name)),
    failed: words.notChanged,
  });
  const tries = useApiMutation("testWebhook", { outdates: [...outdates], failed: test.failed });
  const sendTest = () =>
    tries.mutate(
      { id },
      {
        onSuccess: ({ id, state, status, tookMs, problem }) => {
          const see = { label: test.see, run: () => openDelivery(id) };
          if (state === "delivered") toast.done(test.taken(status ?? 0, tookMs), see);
          else toast.failed(test.refused, new Error(problem ?? ""), see);
        },
      },
    );
  return (
    <Panel
      title={<UntrustedText fit="lines" of={name} />}
      note={<StateBadge of={stateOf(webhook)} />}
      aside={<CloseButton close={close} />}
    >
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-4">
        <DisabledNotice of={webhook} />
        <AboutWebhook of={webhook} />
        <div className="flex flex-wrap gap-2">
          <Button onClick={sendTest} disabled={tries.isPending}>
            {test.action}
          </Button>
          <Button
            kind={stateOf(webhook) === "disabled" ? "main" : "plain"}
            disabled={change.isPending}
            onClick={() => change.mutate({ id, body: { enabled: !webhook.enabled } })}
          >
            {toggleLabel(webhook)}
          </Button>
          <Button onClick={() => setAsked("change")}>{words.change}</Button>
          <Button onClick={() => setAsked("rotate")}>{words.rotate.open}</Button>
          <Button kind="risk" onClick={() => setAsked("delete")}>
            {words.end.open}
          </Button>
        </div>
      </PanelBody>
      {asked === "change" && <WebhookForm of={webhook} close={leave} />}
      {asked === "rotate" && <RotateSecret of={webhook} close={leave} />}
      {asked === "delete" && <DeleteWebhook of={webhook} close={leave} deleted={close} />}
    </Panel>
  );
}

function toggleLabel({ enabled, waiting }: Webhook): string {
  if (enabled) return words.disable;
  return waiting > 0 ? words.enableWaiting(waiting) : words.enable;
}

function DisabledNotice({ of: webhook }: { of: Webhook }) {
  const state = stateOf(webhook);
  if (state === "off") return <Notice>{words.off}</Notice>;
  if (state !== "disabled") return null;
  return (
    <Notice tone="warn">
      <b>{words.disabled}</b> <UntrustedText of={webhook.disabledReason ?? ""} />
    </Notice>
  );
}

function AboutWebhook({ of: webhook }: { of: Webhook }) {
  const { url, events, vaults, failures, waiting, createdBy } = webhook;
  return (
    <DescriptionList
      of={[
        [about.url, renderList([url])],
        [about.events, renderList(events, about.allEvents)],
        [about.vaults, renderList(vaults, about.allVaults)],
        [about.success, time(webhook.lastSuccessAt) ?? words.notYet],
        [about.failures, failures > 0 ? formatInteger(failures) : undefined],
        [about.waiting, formatInteger(waiting)],
        [about.created, time(webhook.createdAt, about.by(createdBy))],
      ]}
    />
  );
}

function renderList(of: readonly string[], none = ""): ReactNode {
  if (of.length === 0) return none;
  return of.map((it) => <UntrustedText key={it} of={it} className="block" />);
}

function time(at: string | null | undefined, more = ""): ReactNode {
  if (!at) return undefined;
  return (
    <>
      <Time at={at} /> <UntrustedText of={more} className="text-muted-foreground" />
    </>
  );
}
