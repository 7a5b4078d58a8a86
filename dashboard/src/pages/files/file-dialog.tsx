/** Dialog that edits a file's name, vault and tags. */

import type { File } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { changedFields, hasChanges, type Snapshot } from "@/api/snapshot";
import { escapeInvisible } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { SnapshotLoader } from "@/ui/snapshot-loader";
import { INVALIDATED_BY_FILE_CHANGE, showDeployWarning } from "./change";
import { MoveExposureNotice, moveCommand, useVaultName, VaultSelect } from "./move-dialog";
import { words } from "./words";

export function EditFileDialog({ id, close }: { id: string; close: () => void }) {
  return (
    <SnapshotLoader operation="getFile" id={id} close={close}>
      {(snapshot) => <EditFileForm snapshot={snapshot} close={close} />}
    </SnapshotLoader>
  );
}

function EditFileForm({ snapshot, close }: { snapshot: Snapshot<File>; close: () => void }) {
  const { resource: file, ifMatch } = snapshot;
  const [name, setName] = useState(file.name);
  const [vault, setVault] = useState(file.vaultId);
  const [tags, setTags] = useState(file.tags.join(", "));
  const enteredTags = tags
    .split(",")
    .map((tag) => tag.trim())
    .filter(Boolean);
  // A tag can contain a comma, so the text of an unedited field is not parsed.
  const newTags = tags === file.tags.join(", ") ? file.tags : enteredTags;
  const to = `${useVaultName(vault)}/${name}`;
  const body = changedFields({ name, vault, tags: newTags }, { ...file, vault: file.vaultId });
  const save = useApiMutation("updateFile", {
    invalidates: INVALIDATED_BY_FILE_CHANGE,
    successMessage: () => words.saved(escapeInvisible(name)),
    onResult: (result) => showDeployWarning([result]),
  });
  const isMoved = "name" in body || "vault" in body;
  const added = newTags.filter((tag) => !file.tags.includes(tag));
  const removed = file.tags.filter((tag) => !newTags.includes(tag));
  const lines = [
    ...(isMoved ? [moveCommand(file, to)] : []),
    ...(added.length + removed.length > 0
      ? [wcdnCommand("files tag", [to, ...added], { remove: removed })]
      : []),
  ];
  return (
    <FormDialog
      title={words.editFileTitle}
      submitLabel={words.save}
      close={close}
      onSubmit={() => save.mutate({ id: file.id, ifMatch, body }, { onSuccess: close })}
      isReady={hasChanges(body)}
      mutation={save}
      command={lines.join(" && ")}
    >
      <Field label={words.name} hint={words.nameHint}>
        {(control) => (
          <Input
            {...control}
            required
            value={name}
            onChange={({ target }) => setName(target.value)}
          />
        )}
      </Field>
      <Field label={words.vault}>
        {(control) => <VaultSelect {...control} value={vault} change={setVault} />}
      </Field>
      <MoveExposureNotice files={[file]} to={vault} />
      <Field label={words.tags} hint={words.tagsHint}>
        {(control) => (
          <Input {...control} value={tags} onChange={({ target }) => setTags(target.value)} />
        )}
      </Field>
    </FormDialog>
  );
}
