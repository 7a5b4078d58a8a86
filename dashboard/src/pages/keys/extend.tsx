/** Dialog that changes an API key's expiry, for example when its clients need more time. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { formatInlineName } from "@/format/escape";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Field, Select } from "@/ui/field";
import { daysFromNow } from "./draft";
import { DurationOptions } from "./duration-options";
import { words } from "./words";

const { extend } = words;

export function ExtendKeyExpiryDialog({ apiKey: key, close }: { apiKey: Key; close: () => void }) {
  const [days, setDays] = useState("90");
  const onChange = useApiMutation("updateKey", {
    invalidates: ["listKeys", "getKey"],
    successMessage: () => extend.done(formatInlineName(key.name)),
    errorMessage: extend.failed,
  });
  // Send only the expiry, so that concurrent changes to other fields are kept.
  const body = { expiresAt: days === "" ? null : daysFromNow(days) };
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={extend.title(formatInlineName(key.name))}
      confirmLabel={extend.action}
      onConfirm={() => onChange.mutate({ id: key.id, ifMatch: "*", body }, { onSuccess: close })}
      isRunning={onChange.isPending}
      command={`wcdn keys update ${key.id} --expires ${days === "" ? "never" : `${days}d`}`}
    >
      <Field label={words.form.expires}>
        {(control) => (
          <Select {...control} value={days} onChange={(event) => setDays(event.target.value)}>
            <DurationOptions options={words.form.durations} />
          </Select>
        )}
      </Field>
    </ConfirmDialog>
  );
}
