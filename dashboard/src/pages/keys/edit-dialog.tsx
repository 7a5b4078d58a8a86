/** Dialog that edits an API key's permissions. The secret and unedited fields stay unchanged. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { signIn, storedKey, useSession } from "@/api/session";
import { hasChanges, type Snapshot } from "@/api/snapshot";
import { formatInlineName } from "@/format/escape";
import { FormDialog } from "@/ui/form-dialog";
import { SnapshotLoader } from "@/ui/snapshot-loader";
import { updateKeyCommand } from "./commands";
import {
  draftFromKey,
  type FieldErrors,
  fieldErrors,
  type KeyDraft,
  missingPermissions,
  patchFromDraft,
} from "./draft";
import { KeyLimitFields } from "./limits";
import { MissingInput, PermissionFields } from "./permission-fields";
import { words } from "./words";

const { edit: labels } = words;

export function EditKeyDialog({ id, close }: { id: string; close: () => void }) {
  return (
    <SnapshotLoader operation="getKey" id={id} close={close}>
      {(snapshot) => <EditKeyForm snapshot={snapshot} close={close} />}
    </SnapshotLoader>
  );
}

function EditKeyForm({ snapshot, close }: { snapshot: Snapshot<Key>; close: () => void }) {
  const { resource: key, ifMatch } = snapshot;
  const before = draftFromKey(key);
  const [draft, setDraft] = useState<KeyDraft>(before);
  const [validationErrors, setValidationErrors] = useState<FieldErrors>({});
  const isOwn = useSession((session) => session.key?.id === key.id);
  const save = useApiMutation("updateKey", {
    invalidates: ["listKeys", "getKey"],
    successMessage: () => labels.done(formatInlineName(key.name)),
  });
  const onChange = (part: Partial<KeyDraft>) => setDraft((previous) => ({ ...previous, ...part }));
  const problems = { ...fieldErrors(save.error), ...validationErrors };
  const { patch, problems: draftProblems } = patchFromDraft(draft, before);
  const isValid = Object.keys(draftProblems).length === 0;
  const missing = missingPermissions(draft);
  const submit = () => {
    setValidationErrors(draftProblems);
    if (!isValid) return;
    const onSuccess = () => {
      close();
      // Reload this tab's own key, because its scopes decide which actions the UI offers.
      const text = storedKey();
      if (isOwn && text) void signIn(text);
    };
    save.mutate({ id: key.id, ifMatch, body: patch }, { onSuccess });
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
      // Invalid input can be submitted, which shows its errors.
      isReady={missing.length === 0 && (hasChanges(patch) || !isValid)}
      command={missing.length === 0 ? updateKeyCommand(key, draft, before) : undefined}
    >
      <PermissionFields draft={draft} onChange={onChange} problems={problems} />
      <KeyLimitFields draft={draft} onChange={onChange} problems={problems} />
      <MissingInput steps={missing} />
    </FormDialog>
  );
}
