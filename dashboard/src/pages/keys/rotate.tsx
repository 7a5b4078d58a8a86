/** Dialog that rotates a key's secret, with a grace period for the old secret. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useSession } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Select } from "@/ui/field";
import { revealKeySecret } from "./secret-dialog";
import { words } from "./words";

interface Props {
  apiKey: Key;
  close: () => void;
}

const { rotate } = words;

export function RotateKeyDialog({ apiKey: key, close }: Props) {
  const [grace, setGrace] = useState("");
  const isOwn = useSession((session) => session.key?.id === key.id);
  const rotation = useApiMutation("rotateKey", {
    invalidates: ["listKeys", "getKey"],
    errorMessage: rotate.failed,
    onResult: (rotated) => {
      close();
      revealKeySecret(rotated);
    },
  });
  const run = () => rotation.mutate({ id: key.id, body: grace === "" ? {} : { grace } });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={rotate.title(formatInlineName(key.name))}
      confirmLabel={rotate.action}
      onConfirm={run}
      isRunning={rotation.isPending}
      isDestructive={grace === "0s"}
      command={`wcdn keys rotate ${key.id}${grace && ` --grace ${grace}`}`}
    >
      <div className="grid gap-3">
        <p>{rotate.detail}</p>
        {isOwn && <p>{rotate.ownKey}</p>}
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
