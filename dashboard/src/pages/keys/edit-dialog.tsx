/** Dialog that edits an API key's permissions. The secret and unedited fields stay unchanged. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { signIn, storedKey, useSession } from "@/api/session";
import { inlineName } from "@/format/escape";
import { FormDialog } from "@/ui/form-dialog";
import { updateKeyCommand } from "./commands";
import { type Draft, draftOf, type FieldErrors, fieldErrors, patchFrom } from "./draft";
import { Limits } from "./limits";
import { PermissionFields } from "./permission-fields";
import { words } from "./words";

const { change: labels } = words;

export function EditKeyDialog({ of: key, close }: { of: Key; close: () => void }) {
  const [before] = useState(() => draftOf(key));
  const [draft, setDraft] = useState<Draft>(before);
  const [wrong, setWrong] = useState<FieldErrors>({});
  const isOwn = useSession((session) => session.key?.id === key.id);
  const save = useApiMutation("updateKey", {
    outdates: ["listKeys", "getKey"],
    done: () => labels.done(inlineName(key.name)),
  });
  const change = (part: Partial<Draft>) => setDraft((former) => ({ ...former, ...part }));
  const problems = { ...fieldErrors(save.error), ...wrong };
  const submit = () => {
    const { patch, problems } = patchFrom(draft, before);
    setWrong(problems);
    if (Object.keys(problems).length > 0) return;
    const onSuccess = () => {
      close();
      // Reload this tab's own key, because its scopes decide which actions the UI offers.
      const text = storedKey();
      if (isOwn && text) void signIn(text);
    };
    save.mutate({ id: key.id, ifMatch: "*", body: patch }, { onSuccess });
  };
  return (
    <FormDialog
      isBinding
      wide
      title={labels.title(inlineName(key.name))}
      action={labels.action}
      close={close}
      submit={submit}
      change={save}
      isReady={draft !== before && (draft.isAll || draft.scopes.length > 0)}
      line={updateKeyCommand(key, draft, before)}
    >
      <PermissionFields draft={draft} change={change} problems={problems} />
      <Limits draft={draft} change={change} problems={problems} />
    </FormDialog>
  );
}
