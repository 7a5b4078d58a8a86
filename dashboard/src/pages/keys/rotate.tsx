/** Dialog that rotates a key's secret, with a grace period for the old secret. */

import type { Key, MadeKey } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { signIn, useSession } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Select } from "@/ui/field";
import { toast } from "@/ui/toast";
import { words } from "./words";

interface Props {
  apiKey: Key;
  close: () => void;
  onRotated: (key: MadeKey) => void;
}

const { rotate } = words;

export function RotateKeyDialog({ apiKey: key, close, onRotated }: Props) {
  const [grace, setGrace] = useState("");
  const ownKeyId = useSession((session) => session.key?.id);
  const onChange = useApiMutation("rotateKey", {
    invalidates: ["listKeys", "getKey"],
    errorMessage: rotate.failed,
  });
  const run = () =>
    onChange.mutate(
      { id: key.id, body: grace === "" ? {} : { grace } },
      {
        onSuccess: (created) => {
          onRotated(created);
          // Switch this tab to the new secret, because the old one will soon be rejected.
          if (key.id === ownKeyId) {
            signIn(created.key).catch((error) => toast.error(rotate.failed, error));
          }
        },
      },
    );
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={rotate.title(formatInlineName(key.name))}
      confirmLabel={rotate.action}
      onConfirm={run}
      isRunning={onChange.isPending}
      isDestructive={grace === "0s"}
      command={`wcdn keys rotate ${key.id}${grace && ` --grace ${grace}`}`}
    >
      <div className="grid gap-3">
        <p>{rotate.detail}</p>
        <Field label={rotate.grace} hint={grace === "0s" ? rotate.immediateWarning : undefined}>
          {(control) => (
            <Select {...control} value={grace} onChange={(event) => setGrace(event.target.value)}>
              {Object.entries(rotate.gracePeriods).map(([duration, name]) => (
                <option key={duration} value={duration}>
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
