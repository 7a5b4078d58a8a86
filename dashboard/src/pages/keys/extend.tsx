/** Dialog that changes an API key's expiry, for example when its clients need more time. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import type { Snapshot } from "@/api/snapshot";
import { formatInlineName } from "@/format/escape";
import { Field, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { SnapshotLoader } from "@/ui/snapshot-loader";
import { daysFromNow } from "./draft";
import { DurationOptions } from "./duration-options";
import { words } from "./words";

const { extend } = words;

export function ExtendKeyExpiryDialog({ id, close }: { id: string; close: () => void }) {
  return (
    <SnapshotLoader operation="getKey" id={id} close={close}>
      {(snapshot) => <ExpiryForm snapshot={snapshot} close={close} />}
    </SnapshotLoader>
  );
}

function ExpiryForm({ snapshot, close }: { snapshot: Snapshot<Key>; close: () => void }) {
  const { resource: key, ifMatch } = snapshot;
  const [days, setDays] = useState("90");
  const save = useApiMutation("updateKey", {
    invalidates: ["listKeys", "getKey"],
    successMessage: () => extend.done(formatInlineName(key.name)),
  });
  const body = { expiresAt: days === "" ? null : daysFromNow(days) };
  return (
    <FormDialog
      close={close}
      title={extend.title(formatInlineName(key.name))}
      submitLabel={extend.action}
      onSubmit={() => save.mutate({ id: key.id, ifMatch, body }, { onSuccess: close })}
      mutation={save}
      command={`wcdn keys update ${key.id} --expires ${days === "" ? "never" : `${days}d`}`}
    >
      <Field label={words.form.expires}>
        {(control) => (
          <Select {...control} value={days} onChange={(event) => setDays(event.target.value)}>
            <DurationOptions options={words.form.durations} />
          </Select>
        )}
      </Field>
    </FormDialog>
  );
}
