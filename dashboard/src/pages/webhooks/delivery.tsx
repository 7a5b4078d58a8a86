/** Dialog with the request and response of one delivery. */

import type { Delivery } from "@wcdn/client";
import type { ReactNode } from "react";
import { useApiMutation } from "@/api/calls";
import { escapeInvisible, formatInlineName } from "@/format/escape";
import { Button } from "@/ui/button";
import { CopyableId, CopyButton } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Dialog } from "@/ui/dialog";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { DeliveryStateBadge } from "./badges";
import { words } from "./words";

const { deliveries } = words;

export function DeliveryDialog({ delivery, close }: { delivery: Delivery; close: () => void }) {
  const { id, event, body, state, status, answer: response, problem } = delivery;
  const resend = useApiMutation("resendDelivery", {
    invalidates: ["listDeliveries", "listWebhooks"],
    successMessage: () => deliveries.resent(formatInlineName(event)),
    errorMessage: deliveries.resendFailed,
  });
  const sent = JSON.stringify(body, null, 2);
  const actions = (
    <>
      <Button kind="ghost" onClick={close}>
        {deliveries.close}
      </Button>
      <Button
        kind="primary"
        disabled={resend.isPending || state === "waiting"}
        onClick={() => resend.mutate({ id }, { onSuccess: close })}
      >
        {deliveries.resend}
      </Button>
    </>
  );
  return (
    <Dialog isOpen wide close={close} title={formatInlineName(event)} actions={actions}>
      <DescriptionList
        items={[
          ["webhook-id", <CopyableId key="id" value={id} showFull />],
          [words.columns.state, renderStateBadge(state)],
          [deliveries.attempts, delivery.tries],
          [deliveries.columns.lastAttempt, renderTime(delivery.triedAt)],
          [deliveries.next, renderTime(delivery.nextTryAt)],
        ]}
      />
      <BodySection title={deliveries.request} copyText={sent}>
        {sent}
      </BodySection>
      <BodySection
        title={deliveries.response}
        note={status ? `${status}, ${delivery.tookMs.toLocaleString("en")} ms` : ""}
        copyText={response ?? ""}
      >
        {response || (status ? deliveries.empty : deliveries.noResponseDetail)}
      </BodySection>
      {problem && <UntrustedText text={problem} className="text-warn" />}
    </Dialog>
  );
}

function renderStateBadge(state: string): ReactNode {
  return <DeliveryStateBadge value={state} />;
}

function renderTime(at: string | null | undefined): ReactNode {
  return at ? <FormattedTimestamp at={at} /> : undefined;
}

interface BodySectionProps {
  title: string;
  note?: string;
  copyText: string;
  children: string;
}

/** Shows an untrusted body as plain text, without interpreting it. */
function BodySection({ title, note, copyText, children }: BodySectionProps) {
  return (
    <section className="grid grid-cols-[minmax(0,1fr)] gap-1">
      <h3 className="flex min-h-6 items-center gap-2">
        {title}
        {note && <span className="text-xs font-normal text-muted-foreground">{note}</span>}
        {copyText && <CopyButton text={copyText} className="ml-auto" />}
      </h3>
      <pre
        // biome-ignore lint/a11y/noNoninteractiveTabindex: scrollable regions must be reachable by keyboard
        tabIndex={0}
        className="max-h-64 overflow-auto rounded-sm bg-muted px-2 py-1.5 text-xs wrap-anywhere whitespace-pre-wrap"
      >
        {children.split("\n").map(escapeInvisible).join("\n")}
      </pre>
    </section>
  );
}
