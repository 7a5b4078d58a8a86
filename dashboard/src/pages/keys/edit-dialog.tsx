/** Dialog that edits an API key's permissions. The secret and unedited fields stay unchanged. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { signIn, storedKey, useSession } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { FormDialog } from "@/ui/form-dialog";
import { updateKeyCommand } from "./commands";
import {
  draftFromKey,
  type FieldErrors,
  fieldErrors,
  type KeyDraft,
  patchFromDraft,
} from "./draft";
import { KeyLimitFields } from "./limits";
import { PermissionFields } from "./permission-fields";
import { words } from "./words";

const { edit: labels } = words;

export function EditKeyDialog({ apiKey: key, close }: { apiKey: Key; close: () => void }) {
  const [before] = useState(() => draftFromKey(key));
  const [draft, setDraft] = useState<KeyDraft>(before);
  const [validationErrors, setValidationErrors] = useState<FieldErrors>({});
  const isOwn = useSession((session) => session.key?.id === key.id);
  const save = useApiMutation("updateKey", {
    invalidates: ["listKeys", "getKey"],
    successMessage: () => labels.done(formatInlineName(key.name)),
  });
  const onChange = (part: Partial<KeyDraft>) => setDraft((previous) => ({ ...previous, ...part }));
  const problems = { ...fieldErrors(save.error), ...validationErrors };
  const submit = () => {
    const { patch, problems } = patchFromDraft(draft, before);
    setValidationErrors(problems);
    if (Object.keys(problems).length > 0) return;
    const onSuccess = () => {
      close();
      // Reload this tab's own key, because its scopes decide which actions the UI offers.
      const text = storedKey();
      if (isOwn && text) void signIn(text);
    };
    const body = { ...patch, ...(patch.vaults?.length === 0 && { allTenants: true }) };
    save.mutate({ id: key.id, ifMatch: "*", body }, { onSuccess });
  };
  return (
    <FormDialog
      preventDismiss
      wide
      title={labels.title(formatInlineName(key.name))}
      submitLabel={labels.action}
      close={close}
      onSubmit={submit}
      mutation={save}
      isReady={draft !== before && (draft.isAll || draft.scopes.length > 0)}
      command={updateKeyCommand(key, draft, before)}
    >
      <PermissionFields draft={draft} onChange={onChange} problems={problems} />
      <KeyLimitFields draft={draft} onChange={onChange} problems={problems} />
    </FormDialog>
  );
}
