/** One alert: its summary, start time, notified channels and runbook note. */

import { Link } from "@tanstack/react-router";
import type { Alert } from "@wcdn/client";
import { BellOff } from "lucide-react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { formatDuration } from "@/format/times";
import { Badge } from "@/ui/badge";
import { Button } from "@/ui/button";
import { cn } from "@/ui/classes";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { ruleLabel } from "./labels";
import { AlertNote } from "./note";
import { SeverityBadge } from "./severity";
import { words } from "./words";

interface Props {
  alert: Alert;
  /** The runbook note of the alert's rule. */
  note: string | undefined;
  silence: (alert: Alert) => void;
  isSelected?: boolean;
}

export function AlertItem({ alert, note, silence, isSelected = false }: Props) {
  const {
    summary,
    severity,
    rule,
    subject,
    beganAt,
    endedAt,
    told: notifiedChannels,
    silenced,
  } = alert;
  const canSilence = useCanCall("createSilence");
  return (
    <article
      className={cn(
        "grid grid-cols-[minmax(0,1fr)_auto] items-start gap-x-3 gap-y-1 px-4 py-3 max-sm:grid-cols-1 max-sm:px-3",
        isSelected && "shadow-[inset_0_1px_var(--primary),inset_0_-1px_var(--primary)]",
      )}
    >
      <div className="min-w-0">
        <h3 className="break-words">
          {ruleLabel(rule)}
          <UntrustedText text={summary} className="block font-normal" />
        </h3>
        <p className="flex flex-wrap items-center gap-x-3 text-xs text-muted-foreground">
          <SeverityBadge value={severity} />
          <span>
            <FormattedTimestamp at={beganAt} relative={!endedAt} />
            {beganAt &&
              endedAt &&
              ` · ${formatDuration(Date.parse(endedAt) - Date.parse(beganAt))}`}
          </span>
          {subject && <AlertSubject value={subject} rule={rule} />}
          {silenced ? (
            <Badge icon={BellOff}>{words.silenced}</Badge>
          ) : (
            <span>
              {notifiedChannels.length > 0
                ? words.notified(notifiedChannels.join(", "))
                : words.notNotified}
            </span>
          )}
        </p>
        {note && (
          <p className="mt-1 max-w-[92ch] break-words">
            <AlertNote>{note}</AlertNote>
          </p>
        )}
      </div>
      {!endedAt && (
        <div className="grid gap-2 max-sm:justify-start">
          {rule === "renewing-files-expired" && <AcknowledgeButton />}
          {!silenced && canSilence && (
            <Button onClick={() => silence(alert)}>{words.silence}</Button>
          )}
        </div>
      )}
    </article>
  );
}

/** Acknowledges expired files, which is the only way to resolve their alert. */
function AcknowledgeButton() {
  const canAcknowledge = useCanCall("acknowledgeExpiry");
  const acknowledge = useApiMutation("acknowledgeExpiry", {
    invalidates: ["listAlerts"],
    successMessage: () => words.toasts.acknowledged,
    errorMessage: words.toasts.acknowledgeFailed,
  });
  if (!canAcknowledge) return null;
  return (
    <Button disabled={acknowledge.isPending} onClick={() => acknowledge.mutate({})}>
      {words.acknowledge}
    </Button>
  );
}

/** Shows the alert's subject, linked to the Edges page if the rule is about nodes, regions or disks. */
function AlertSubject({ value, rule }: { value: string; rule: string }) {
  const isNodeRule = /^(node|region|disk)-/.test(rule);
  if (!isNodeRule) return <UntrustedText text={value} />;
  const search = rule.startsWith("disk-") ? { node: value } : { region: value };
  return (
    <Link to="/nodes" search={search} className="link">
      {value}
    </Link>
  );
}
