/** Detail panel for the selected webhook: its filters, why it is disabled, and its actions. */

import type { Webhook } from "@wcdn/client";
import { type ReactNode, useState } from "react";
import { useApiMutation } from "@/api/calls";
import { formatInlineName } from "@/format/escape";
import { formatInteger } from "@/format/numbers";
import { Button, CloseButton } from "@/ui/button";
import { DescriptionList } from "@/ui/description-list";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody } from "@/ui/panel";
import { toast } from "@/ui/toast";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { WebhookStateBadge } from "./badges";
import { DeleteWebhookDialog } from "./delete";
import { isAllEvents } from "./events";
import { WebhookForm } from "./form";
import { RotateSecretDialog } from "./rotate";
import { getWebhookState } from "./status";
import { words } from "./words";

interface Props {
  webhook: Webhook;
  close: () => void;
  /** Opens the delivery of a test event. */
  openDelivery: (id: string) => void;
}

const { properties: propertiesText, test } = words;

export function WebhookDetails({ webhook, close, openDelivery }: Props) {
  const [dialog, setDialog] = useState<"change" | "rotate" | "delete">();
  const { id, name } = webhook;
  const handleClose = () => setDialog(undefined);
  const invalidates = ["listWebhooks", "listDeliveries"] as const;
  const change = useApiMutation("updateWebhook", {
    invalidates: [...invalidates],
    successMessage: ({ enabled }) =>
      enabled ? words.enabled(formatInlineName(name)) : words.disabledToast(formatInlineName(name)),
    errorMessage: words.updateFailed,
  });
  const testMutation = useApiMutation("testWebhook", {
    invalidates: [...invalidates],
    errorMessage: test.failed,
  });
  const sendTest = () =>
    testMutation.mutate(
      { id },
      {
        onSuccess: ({ id, state, status, tookMs, problem }) => {
          const viewAction = { label: test.viewDelivery, run: () => openDelivery(id) };
          if (state === "delivered") toast.success(test.delivered(status ?? 0, tookMs), viewAction);
          else toast.error(test.deliveryFailed, new Error(problem ?? ""), viewAction);
        },
      },
    );
  return (
    <Panel
      title={<UntrustedText truncate="lines" text={name} />}
      note={<WebhookStateBadge state={getWebhookState(webhook)} />}
      aside={<CloseButton close={close} />}
    >
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-4">
        <DisabledNotice webhook={webhook} />
        <WebhookProperties webhook={webhook} />
        <div className="flex flex-wrap gap-2">
          <Button onClick={sendTest} disabled={testMutation.isPending}>
            {test.action}
          </Button>
          <Button
            kind={getWebhookState(webhook) === "disabled" ? "primary" : "default"}
            disabled={change.isPending}
            onClick={() => change.mutate({ id, body: { enabled: !webhook.enabled } })}
          >
            {enableButtonLabel(webhook)}
          </Button>
          <Button onClick={() => setDialog("change")}>{words.edit}</Button>
          <Button onClick={() => setDialog("rotate")}>{words.rotate.open}</Button>
          <Button kind="danger" onClick={() => setDialog("delete")}>
            {words.deleteDialog.open}
          </Button>
        </div>
      </PanelBody>
      {dialog === "change" && <WebhookForm webhook={webhook} close={handleClose} />}
      {dialog === "rotate" && <RotateSecretDialog webhook={webhook} close={handleClose} />}
      {dialog === "delete" && (
        <DeleteWebhookDialog webhook={webhook} close={handleClose} onDeleted={close} />
      )}
    </Panel>
  );
}

function enableButtonLabel({ enabled, waiting }: Webhook): string {
  if (enabled) return words.disable;
  return waiting > 0 ? words.enableWaiting(waiting) : words.enable;
}

function DisabledNotice({ webhook }: { webhook: Webhook }) {
  const state = getWebhookState(webhook);
  if (state === "off") return <Notice>{words.off}</Notice>;
  if (state !== "disabled") return null;
  return (
    <Notice tone="warn">
      <b>{words.disabled}</b> <UntrustedText text={webhook.disabledReason ?? ""} />
    </Notice>
  );
}

function WebhookProperties({ webhook }: { webhook: Webhook }) {
  const { url, events, vaults, failures, waiting, createdBy } = webhook;
  return (
    <DescriptionList
      items={[
        [propertiesText.url, renderList([url])],
        [
          propertiesText.events,
          isAllEvents(events) ? propertiesText.allEvents : renderList(events),
        ],
        [propertiesText.vaults, renderList(vaults, propertiesText.allVaults)],
        [propertiesText.success, renderTime(webhook.lastSuccessAt) ?? words.never],
        [propertiesText.failures, failures > 0 ? formatInteger(failures) : undefined],
        [propertiesText.waiting, formatInteger(waiting)],
        [propertiesText.created, renderTime(webhook.createdAt, propertiesText.by(createdBy))],
      ]}
    />
  );
}

function renderList(values: readonly string[], none = ""): ReactNode {
  if (values.length === 0) return none;
  return values.map((value) => <UntrustedText key={value} text={value} className="block" />);
}

function renderTime(at: string | null | undefined, suffix = ""): ReactNode {
  if (!at) return undefined;
  return (
    <>
      <FormattedTimestamp at={at} />{" "}
      <UntrustedText text={suffix} className="text-muted-foreground" />
    </>
  );
}
