/** Dialog that rotates a webhook's signing secret. The old secret also signs during a grace period. */

import type { Webhook } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { inlineName } from "@/format/escape";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Select } from "@/ui/field";
import { OneTimeSecretDialog } from "@/ui/one-time-secret";
import { words } from "./words";

const { rotate, once } = words;

export function RotateSecret({ of: { id, name }, close }: { of: Webhook; close: () => void }) {
  const [grace, setGrace] = useState("");
  const change = useApiMutation("rotateWebhookSecret", { failed: rotate.failed });
  if (change.data) {
    return (
      <OneTimeSecretDialog
        title={once.title(inlineName(name))}
        secrets={[[once.secret, change.data.secret]]}
        stored={close}
      >
        {once.why}
      </OneTimeSecretDialog>
    );
  }
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={rotate.title(inlineName(name))}
      action={rotate.action}
      run={() => change.mutate({ id, body: grace === "" ? {} : { grace } })}
      isRunning={change.isPending}
      harms={grace === "0s"}
      line={`wcdn webhooks rotate ${id}${grace && ` --grace ${grace}`}`}
    >
      <div className="grid gap-3">
        <p>{rotate.detail}</p>
        <Field label={rotate.grace} hint={grace === "0s" ? rotate.atOnce : undefined}>
          {(control) => (
            <Select {...control} value={grace} onChange={(event) => setGrace(event.target.value)}>
              {Object.entries(rotate.graces).map(([span, told]) => (
                <option key={span} value={span}>
                  {told}
                </option>
              ))}
            </Select>
          )}
        </Field>
      </div>
    </ConfirmDialog>
  );
}
