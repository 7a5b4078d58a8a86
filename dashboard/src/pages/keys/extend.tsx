/** Has a key end at another time: the remedy for one that ends before those who use it are ready. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useChange } from "@/api/calls";
import { named } from "@/format/visible";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Select } from "@/ui/field";
import { daysFromNow } from "./draft";
import { Spans } from "./spans";
import { words } from "./words";

const { extend } = words;

export function ExtendKey({ of: key, close }: { of: Key; close: () => void }) {
  const [days, setDays] = useState("90");
  const change = useChange("updateKey", {
    outdates: ["listKeys", "getKey"],
    done: () => extend.done(named(key.name)),
    failed: extend.failed,
  });
  // Nothing else of the key is sent, so what others change meanwhile stays.
  const body = { expiresAt: days === "" ? null : daysFromNow(days) };
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={extend.title(named(key.name))}
      action={extend.action}
      run={() => change.mutate({ id: key.id, ifMatch: "*", body }, { onSuccess: close })}
      isRunning={change.isPending}
      line={`wcdn keys update ${key.id} --expires ${days === "" ? "never" : `${days}d`}`}
    >
      <Field label={words.form.ends}>
        {(control) => (
          <Select {...control} value={days} onChange={(event) => setDays(event.target.value)}>
            <Spans of={words.form.spans} />
          </Select>
        )}
      </Field>
    </ConfirmDialog>
  );
}
