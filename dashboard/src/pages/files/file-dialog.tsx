/** Dialog that edits a file's name, vault and tags. */

import { useMutation } from "@tanstack/react-query";
import type { File } from "@wcdn/client";
import { useState } from "react";
import { escapeInvisible } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { toast } from "@/ui/toast";
import { updateFile } from "./change";
import { moveCommand, useVaultName, VaultSelect } from "./move-dialog";
import { words } from "./words";

export function EditFileDialog({ file, close }: { file: File; close: () => void }) {
  // Snapshot the file when the dialog opens, to detect concurrent changes.
  const [snapshot] = useState(file);
  const [name, setName] = useState(file.name);
  const [vault, setVault] = useState(file.vaultId);
  const [tags, setTags] = useState(file.tags.join(", "));
  const newTags = tags
    .split(",")
    .map((tag) => tag.trim())
    .filter(Boolean);
  const to = `${useVaultName(vault)}/${name}`;
  const save = useMutation({
    mutationFn: () =>
      updateFile(snapshot, {
        ...(name !== snapshot.name && { name }),
        ...(vault !== snapshot.vaultId && { vault }),
        tags: newTags,
      }),
    onSuccess: () => {
      toast.success(words.saved(escapeInvisible(name)));
      close();
    },
  });
  const isMoved = name !== snapshot.name || vault !== snapshot.vaultId;
  const added = newTags.filter((tag) => !snapshot.tags.includes(tag));
  const removed = snapshot.tags.filter((tag) => !newTags.includes(tag));
  const lines = [
    ...(isMoved ? [moveCommand(snapshot, to)] : []),
    ...(added.length + removed.length > 0
      ? [wcdnCommand("files tag", [to, ...added], { remove: removed })]
      : []),
  ];
  return (
    <FormDialog
      title={words.editFileTitle}
      submitLabel={words.save}
      close={close}
      onSubmit={() => save.mutate()}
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
      <Field label={words.tags} hint={words.tagsHint}>
        {(control) => (
          <Input {...control} value={tags} onChange={({ target }) => setTags(target.value)} />
        )}
      </Field>
    </FormDialog>
  );
}
