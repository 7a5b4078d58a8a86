/** Dialog that rotates a key's secret, with a grace period for the old secret. */

import type { Key, MadeKey } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { signIn, useSession } from "@/api/session";
import { inlineName } from "@/format/escape";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Select } from "@/ui/field";
import { toast } from "@/ui/toast";
import { words } from "./words";

interface Props {
  of: Key;
  close: () => void;
  rotated: (key: MadeKey) => void;
}

const { rotate } = words;

export function RotateKey({ of: key, close, rotated }: Props) {
  const [grace, setGrace] = useState("");
  const own = useSession((session) => session.key?.id);
  const change = useApiMutation("rotateKey", {
    outdates: ["listKeys", "getKey"],
    failed: rotate.failed,
  });
  const run = () =>
    change.mutate(
      { id: key.id, body: grace === "" ? {} : { grace } },
      {
        onSuccess: (made) => {
          rotated(made);
          // Switch this tab to the new secret, because the old one will soon be rejected.
          if (key.id === own) {
            signIn(made.key).catch((error) => toast.failed(rotate.failed, error));
          }
        },
      },
    );
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={rotate.title(inlineName(key.name))}
      action={rotate.action}
      run={run}
      isRunning={change.isPending}
      harms={grace === "0s"}
      line={`wcdn keys rotate ${key.id}${grace && ` --grace ${grace}`}`}
    >
      <div className="grid gap-3">
        <p>{rotate.detail}</p>
        <Field label={rotate.grace} hint={grace === "0s" ? rotate.atOnce : undefined}>
          {(control) => (
            <Select {...control} value={grace} onChange={(event) => setGrace(event.target.value)}>
              {Object.entries(rotate.graces).map(([span, name]) => (
                <option key={span} value={span}>
                  {name}
                </option>
              ))}
            </Select>
          )}
        </Field>
      </div>
    </ConfirmDialog>
  );
}
