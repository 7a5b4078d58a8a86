/** Dialog that changes an API key's expiry, for example when its clients need more time. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { inlineName } from "@/format/escape";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Select } from "@/ui/field";
import { daysFromNow } from "./draft";
import { DurationOptions } from "./duration-options";
import { words } from "./words";

const { extend } = words;

export function ExtendKey({ of: key, close }: { of: Key; close: () => void }) {
  const [days, setDays] = useState("90");
  const change = useApiMutation("updateKey", {
    outdates: ["listKeys", "getKey"],
    done: () => extend.done(inlineName(key.name)),
    failed: extend.failed,
  });
  // Send only the expiry, so that concurrent changes to other fields are kept.
  const body = { expiresAt: days === "" ? null : daysFromNow(days) };
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={extend.title(inlineName(key.name))}
      action={extend.action}
      run={() => change.mutate({ id: key.id, ifMatch: "*", body }, { onSuccess: close })}
      isRunning={change.isPending}
      line={`wcdn keys update ${key.id} --expires ${days === "" ? "never" : `${days}d`}`}
    >
      <Field label={words.form.ends}>
        {(control) => (
          <Select {...control} value={days} onChange={(event) => setDays(event.target.value)}>
            <DurationOptions of={words.form.spans} />
          </Select>
        )}
      </Field>
    </ConfirmDialog>
  );
}
