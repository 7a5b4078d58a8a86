/** Where files go that are moved. */

import type { File } from "@wcdn/client";
import { useState } from "react";
import { useList } from "@/api/calls";
import { wcdn } from "@/format/shell";
import { visible } from "@/format/visible";
import { Button } from "@/ui/button";
import { CopyLine } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { Field, Input, Select } from "@/ui/field";
import { moveFiles } from "./change";
import { parted } from "./parted";
import { words } from "./words";

interface Props {
  files: readonly File[];
  close: (isDone: boolean) => void;
}

export function MoveDialog({ files, close }: Props) {
  const [vault, setVault] = useState(files[0]?.vaultId ?? "");
  const [folder, setFolder] = useState("");
  const [isMoving, setMoving] = useState(false);
  const path = folder.split("/").filter(Boolean).join("/");
  const to = useNameOf(vault);
  const named = (name: string) => (path ? `${path}/${parted(name)[1]}` : undefined);
  const move = async () => {
    setMoving(true);
    await moveFiles(files, (file) => {
      const name = named(file.name);
      return { vault, ...(name && { name }) };
    });
    close(true);
  };
  const actions = (
    <>
      <Button kind="bare" onClick={() => close(false)}>
        {words.cancel}
      </Button>
      <Button kind="main" disabled={isMoving} onClick={() => void move()}>
        {words.moveAction}
      </Button>
    </>
  );
  return (
    <Dialog
      isOpen
      close={() => close(false)}
      title={words.moveTitle(files.length)}
      actions={actions}
    >
      <p>{words.moveDetail}</p>
      <Field label={words.toVault}>
        {(control) => <VaultSelect {...control} value={vault} change={setVault} />}
      </Field>
      <Field label={words.toFolder} hint={words.toFolderHint}>
        {(control) => (
          <Input {...control} value={folder} onChange={({ target }) => setFolder(target.value)} />
        )}
      </Field>
      {/* The command line moves one after the other. */}
      {files.length <= 3 && (
        <CopyLine>
          {files.map((file) => lineToMove(file, `${to}/${named(file.name) ?? ""}`)).join(" && ")}
        </CopyLine>
      )}
    </Dialog>
  );
}

/** What moves or renames a file in a shell: a name that is left out stays. */
export function lineToMove({ vault, name }: File, to: string): string {
  return wcdn("files mv", [`${vault}/${name}`, to], { wait: true });
}

/** As the command line names a vault; by its id as long as its name is not known. */
export function useNameOf(vault: string): string {
  const { items = [] } = useList("listVaults", { limit: 1_000 });
  return items.find(({ id }) => id === vault)?.name ?? vault;
}

interface SelectProps {
  id: string;
  value: string;
  change: (id: string) => void;
}

/** Files move neither into an encrypted vault nor out of one. */
export function VaultSelect({ value, change, ...control }: SelectProps) {
  const { items = [] } = useList("listVaults", { limit: 1_000 });
  const from = items.find(({ id }) => id === value);
  const open = items.filter((it) => it.id === value || !(it.encrypted || from?.encrypted));
  return (
    <Select
      {...control}
      value={value}
      onChange={({ target }) => change(target.value)}
      className="max-w-full"
    >
      {open.map(({ id, name }) => (
        <option key={id} value={id}>
          {visible(name)}
        </option>
      ))}
    </Select>
  );
}
