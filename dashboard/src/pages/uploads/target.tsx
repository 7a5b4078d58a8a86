/** Controls for choosing the destination vault and folder, and the files to upload. */

import { Link } from "@tanstack/react-router";
import type { Vault } from "@wcdn/client";
import { FileUp } from "lucide-react";
import { useState } from "react";
import { escapeInvisible } from "@/format/escape";
import { shellQuote } from "@/format/shell";
import { RetentionPeriod } from "@/pages/files/retention";
import { vaultOptionLabel } from "@/pages/files/vaults";
import { buttonVariants } from "@/ui/button";
import { CopyableCommand } from "@/ui/copy";
import { Input, Select } from "@/ui/field";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Notice } from "@/ui/notice";
import { FilePickerButton } from "./choose";
import { ConfirmUploadDialog, type UploadSelection } from "./confirm-dialog";
import { FullPageDropZone } from "./drop";
import { withoutTopFolder } from "./dropped";
import type { SelectedFile } from "./queue";
import { words } from "./words";

interface Props {
  /** Undefined if the key may not list vaults. The user then types the vault's name. */
  vaults: readonly Vault[] | undefined;
  /** The selected vault's ID or name. */
  selected: string | undefined;
  choose: (vault: string) => void;
}

export function UploadDestination({ vaults, selected, choose }: Props) {
  const [folder, setFolder] = useState("");
  const listedVault = vaults?.find(({ id, name }) => id === selected || name === selected);
  const typedVault =
    vaults === undefined && selected ? { id: selected, name: selected } : undefined;
  const vault = listedVault?.encrypted ? undefined : (listedVault ?? typedVault);
  const path = folder.split("/").filter(Boolean).join("/");
  // The choice is kept per vault, because websites have a different default.
  const [choices, setChoices] = useState<ReadonlyMap<string | undefined, boolean>>(new Map());
  const isContentsOnly = choices.get(vault?.id) ?? listedVault?.site ?? false;
  const inFolder = (name: string) => (path ? `${path}/${name}` : name);
  const [unconfirmed, setUnconfirmed] = useState<readonly UploadSelection[]>([]);
  const onFiles = (picked: SelectedFile[]) => {
    if (!vault || picked.length === 0) return;
    const stored = isContentsOnly ? withoutTopFolder(picked) : picked;
    const files = stored.map(({ file, name }) => ({ file, name: inFolder(name) }));
    const omittedFolder = stored === picked ? undefined : picked[0]?.name.split("/")[0];
    const selection = { id: crypto.randomUUID(), vault, files, omittedFolder };
    setUnconfirmed((earlier) => [...earlier, selection]);
  };
  if (vaults?.length === 0) return <NoVaults />;
  return (
    <>
      <FullPageDropZone
        message={vault ? words.dropHere(escapeInvisible(vault.name)) : words.dropNeedsVault}
        onFiles={vault && onFiles}
      />
      {unconfirmed[0] && (
        <ConfirmUploadDialog
          key={unconfirmed[0].id}
          selection={unconfirmed[0]}
          close={() => setUnconfirmed((all) => all.slice(1))}
        />
      )}
      <section className="flex flex-wrap items-center gap-x-2 gap-y-2 rounded-md border border-dashed border-input px-4 py-3 max-sm:px-3">
        <span className="text-muted-foreground">{words.uploadTo}</span>
        {vaults ? (
          <Select
            aria-label={words.vault}
            value={listedVault?.id ?? ""}
            onChange={({ target }) => choose(target.value)}
            className="max-w-56 max-sm:min-w-28 max-sm:flex-1"
          >
            {!listedVault && <option value="">{words.chooseVault}</option>}
            {vaults.map((option) => (
              <option key={option.id} value={option.id}>
                {vaultOptionLabel(option)}
              </option>
            ))}
          </Select>
        ) : (
          <Input
            aria-label={words.vault}
            placeholder={words.vault}
            value={selected ?? ""}
            onChange={({ target }) => choose(target.value)}
            className="w-44"
          />
        )}
        <span aria-hidden className="text-muted-foreground">
          /
        </span>
        <Input
          aria-label={words.folder}
          placeholder={words.folderHint}
          value={folder}
          onChange={({ target }) => setFolder(target.value)}
          className="w-44 max-sm:min-w-28 max-sm:flex-1"
        />
        <span className="ml-auto inline-flex items-center gap-2 text-muted-foreground max-md:hidden">
          <FileUp aria-hidden /> {words.drop}
        </span>
        <span className="flex flex-wrap gap-2 max-md:ml-auto max-sm:ml-0 max-sm:basis-full">
          <FilePickerButton pickerType="files" kind="primary" choose={onFiles} disabled={!vault}>
            {words.chooseFiles}
          </FilePickerButton>
          <FilePickerButton pickerType="folder" choose={onFiles} disabled={!vault}>
            {words.chooseFolder}
          </FilePickerButton>
        </span>
        {vault && (
          <LabeledCheckbox
            className="basis-full"
            checked={isContentsOnly}
            onCheckedChange={(isOn) => setChoices(new Map(choices).set(vault.id, isOn))}
          >
            {words.contentsOnly}{" "}
            <small className="block text-xs wrap-anywhere text-muted-foreground">
              {words.contentsExample(
                escapeInvisible(inFolder(isContentsOnly ? "index.html" : "dist/index.html")),
              )}
            </small>
          </LabeledCheckbox>
        )}
        {listedVault && !listedVault.encrypted && <VaultRetentionNote vault={listedVault} />}
      </section>
      {listedVault?.encrypted && (
        <Notice>
          {words.encrypted(escapeInvisible(listedVault.name))}
          <div className="mt-1">
            <CopyableCommand>{`wcdn upload --encrypt --vault=${shellQuote(listedVault.name)} PATHS…`}</CopyableCommand>
          </div>
        </Notice>
      )}
    </>
  );
}

function VaultRetentionNote({ vault }: { vault: Vault }) {
  const { epochs, renew, backend, serverSideEncryption } = vault;
  return (
    <p className="basis-full text-xs text-muted-foreground">
      {!backend && (
        <>
          {words.retention} <RetentionPeriod epochs={epochs} />.{" "}
          {renew ? words.renewed : words.notRenewed}{" "}
        </>
      )}
      {serverSideEncryption ? words.serverSideEncrypted : words.isPublic}
    </p>
  );
}

function NoVaults() {
  return (
    <Notice
      action={
        <Link to="/files" hash="new-vault" className={buttonVariants()}>
          {words.createVault}
        </Link>
      }
    >
      {words.noVaults}
    </Notice>
  );
}
