/** Dialog that moves files to another vault or folder. */

import type { File, Vault } from "@wcdn/client";
import { useState } from "react";
import { useApiList } from "@/api/calls";
import { findVault } from "@/api/vault";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { Button } from "@/ui/button";
import { CopyableCommand } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { Field, Input, Select } from "@/ui/field";
import { Notice } from "@/ui/notice";
import { moveFiles } from "./change";
import { useSiteVault, WITHOUT_SITE_VAULTS } from "./site-vaults";
import { splitPath } from "./split-path";
import { vaultOptionLabel } from "./vaults";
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
  const to = useVaultName(vault);
  const destinationName = (name: string) => (path ? `${path}/${splitPath(name)[1]}` : undefined);
  const move = async () => {
    setMoving(true);
    await moveFiles(files, ({ name }) => ({ vault, name: destinationName(name) ?? name }));
    close(true);
  };
  const actions = (
    <>
      <Button kind="ghost" onClick={() => close(false)}>
        {words.cancel}
      </Button>
      <Button kind="primary" onClick={() => void move()}>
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
      isBusy={isMoving}
    >
      <p>{words.moveDetail}</p>
      <Field label={words.toVault}>
        {(control) => <VaultSelect {...control} value={vault} change={setVault} />}
      </Field>
      <MoveExposureNotice files={files} to={vault} />
      <Field label={words.toFolder} hint={words.toFolderHint}>
        {(control) => (
          <Input {...control} value={folder} onChange={({ target }) => setFolder(target.value)} />
        )}
      </Field>
      {/* The CLI moves one file per command. */}
      {files.length <= 3 && (
        <CopyableCommand>
          {files
            .map((file) => moveCommand(file, `${to}/${destinationName(file.name) ?? ""}`))
            .join(" && ")}
        </CopyableCommand>
      )}
    </Dialog>
  );
}

/** Builds the CLI command that moves or renames a file. If `to` has no file name, the file keeps its name. */
export function moveCommand({ vault, name }: File, to: string): string {
  return wcdnCommand("files move", [`${vault}/${name}`, to], { wait: true });
}

/** Lists the vaults that files can move to. A site's vault is included only for files that are already in it. */
function useDestinations(current: string): Vault[] {
  const { items } = useApiList("listVaults", WITHOUT_SITE_VAULTS);
  const siteVault = useSiteVault(items, current);
  return [...(items ?? []), ...(siteVault ? [siteVault] : [])];
}

/** Returns a vault's name for CLI commands, or its ID until the name is loaded. */
export function useVaultName(vault: string): string {
  return useDestinations(vault).find(({ id }) => id === vault)?.name ?? vault;
}

/** Warns if a move to the vault with the ID `to` publishes any of the files, or only appears to make them secret. */
export function MoveExposureNotice({ files, to }: { files: readonly File[]; to: string }) {
  const vaults = useDestinations(to);
  const destination = findVault(vaults, to);
  if (destination?.access !== "public") {
    const hasPlain = files.some((file) => file.vaultId !== to && !file.serverSideEncryption);
    if (!destination?.serverSideEncryption || !hasPlain) return null;
    return <Notice tone="warn">{words.exposure.staysPlain}</Notice>;
  }
  const exposed = files.filter(({ vaultId }) => findVault(vaults, vaultId)?.access !== "public");
  if (exposed.length === 0) return null;
  const vault = formatInlineName(destination.name);
  return <Notice tone="warn">{words.exposure.move(exposed.length, vault)}</Notice>;
}

interface SelectProps {
  id: string;
  value: string;
  change: (id: string) => void;
}

/** Picker for the destination vault. Files cannot move into or out of an encrypted vault. */
export function VaultSelect({ value, change, ...control }: SelectProps) {
  const items = useDestinations(value);
  const from = items.find(({ id }) => id === value);
  const open = items.filter((vault) => vault.id === value || !(vault.encrypted || from?.encrypted));
  return (
    <Select
      {...control}
      value={value}
      onChange={({ target }) => change(target.value)}
      className="max-w-full"
    >
      {open.map((vault) => (
        <option key={vault.id} value={vault.id}>
          {vaultOptionLabel(vault)}
        </option>
      ))}
    </Select>
  );
}
