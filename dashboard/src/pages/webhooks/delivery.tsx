/** Dialog with the request and response of one delivery. */

import type { Delivery } from "@wcdn/client";
import type { ReactNode } from "react";
import { useApiMutation } from "@/api/calls";
import { escapeInvisible, inlineName } from "@/format/escape";
import { Button } from "@/ui/button";
import { CopyButton, Id } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Dialog } from "@/ui/dialog";
import { Time } from "@/ui/figure";
import { UntrustedText } from "@/ui/untrusted-text";
import { ProgressBadge } from "./badges";
import { words } from "./words";

const { deliveries } = words;

export function DeliveryDialog({ of: delivery, close }: { of: Delivery; close: () => void }) {
  const { id, event, body, state, status, answer, problem } = delivery;
  const again = useApiMutation("resendDelivery", {
    outdates: ["listDeliveries", "listWebhooks"],
    done: () => deliveries.resent(inlineName(event)),
    failed: deliveries.notResent,
  });
  const sent = JSON.stringify(body, null, 2);
  const actions = (
    <>
      <Button kind="bare" onClick={close}>
        {deliveries.close}
      </Button>
      <Button
        kind="main"
        disabled={again.isPending || state === "waiting"}
        onClick={() => again.mutate({ id }, { onSuccess: close })}
      >
        {deliveries.resend}
      </Button>
    </>
  );
  return (
    <Dialog isOpen wide close={close} title={inlineName(event)} actions={actions}>
      <DescriptionList
        of={[
          ["webhook-id", <Id key="id" of={id} whole />],
          [words.columns.state, badge(state)],
          [deliveries.tries, delivery.tries],
          [deliveries.columns.tried, time(delivery.triedAt)],
          [deliveries.next, time(delivery.nextTryAt)],
        ]}
      />
      <BodySection title={deliveries.request} copied={sent}>
        {sent}
      </BodySection>
      <BodySection
        title={deliveries.answer}
        note={status ? `${status}, ${delivery.tookMs.toLocaleString("en")} ms` : ""}
        copied={answer ?? ""}
      >
        {answer || (status ? deliveries.empty : deliveries.nobody)}
      </BodySection>
      {problem && <UntrustedText of={problem} className="text-warn" />}
    </Dialog>
  );
}

function badge(state: string): ReactNode {
  return <ProgressBadge of={state} />;
}

function time(at: string | null | undefined): ReactNode {
  return at ? <Time at={at} /> : undefined;
}

interface BodySectionProps {
  title: string;
  note?: string;
  copied: string;
  children: string;
}

/** Shows an untrusted body as plain text, without interpreting it. */
function BodySection({ title, note, copied, children }: BodySectionProps) {
  return (
    <section className="grid grid-cols-[minmax(0,1fr)] gap-1">
      <h3 className="flex min-h-6 items-center gap-2">
        {title}
        {note && <span className="text-xs font-normal text-muted-foreground">{note}</span>}
        {copied && <CopyButton text={copied} className="ml-auto" />}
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
