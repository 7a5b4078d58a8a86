/** Dialog that rotates a webhook's signing secret. The old secret also signs during a grace period. */

import type { Webhook } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { formatInlineName } from "@/format/escape";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Select } from "@/ui/field";
import { revealSecret } from "@/ui/one-time-secret";
import { words } from "./words";

const { rotate, secretDialog } = words;

export function RotateSecretDialog({
  webhook: { id, name },
  close,
}: {
  webhook: Webhook;
  close: () => void;
}) {
  const [grace, setGrace] = useState("");
  const change = useApiMutation("rotateWebhookSecret", {
    errorMessage: rotate.failed,
    onResult: ({ secret }) => {
      close();
      revealWebhookSecret(name, secret);
    },
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={rotate.title(formatInlineName(name))}
      confirmLabel={rotate.action}
      onConfirm={() => change.mutate({ id, body: grace === "" ? {} : { grace } })}
      isRunning={change.isPending}
      isDestructive={grace === "0s"}
      command={`wcdn webhooks rotate ${id}${grace && ` --grace ${grace}`}`}
    >
      <div className="grid gap-3">
        <p>{rotate.detail}</p>
        <Field label={rotate.grace} hint={grace === "0s" ? rotate.immediateWarning : undefined}>
          {(control) => (
            <Select {...control} value={grace} onChange={(event) => setGrace(event.target.value)}>
              {Object.entries(rotate.gracePeriods).map(([duration, text]) => (
                <option key={duration} value={duration}>
                  {text}
                </option>
              ))}
            </Select>
          )}
        </Field>
      </div>
    </ConfirmDialog>
  );
}

export function revealWebhookSecret(name: string, secret: string): void {
  revealSecret({
    title: secretDialog.title(formatInlineName(name)),
    secrets: [[secretDialog.secret, secret]],
    detail: secretDialog.explanation,
  });
}
