/** Dialog that creates a vault or edits its settings. */

import type { Vault } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { changedFields, hasChanges, type Snapshot } from "@/api/snapshot";
import { escapeInvisible } from "@/format/escape";
import { CopyableCommand } from "@/ui/copy";
import { Field, Input, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { SnapshotLoader } from "@/ui/snapshot-loader";
import { toast } from "@/ui/toast";
import { INVALIDATED_BY_FILE_CHANGE } from "./change";
import { MasterKeyNotice } from "./encryption";
import { NoRenewalNotice, RetentionPeriod } from "./retention";
import { useUpdateSearchParams } from "./search";
import {
  createEncryptedVaultCommand,
  createVaultCommand,
  updateVaultCommand,
  type VaultFormValues,
} from "./vault-commands";
import { words } from "./words";

const GIB = 2 ** 30;

export function EditVaultDialog({ id, close }: { id: string; close: () => void }) {
  return (
    <SnapshotLoader operation="getVault" id={id} close={close}>
      {(snapshot) => <VaultForm snapshot={snapshot} close={close} />}
    </SnapshotLoader>
  );
}

interface Props {
  /** The vault to edit. Omit it to create one. */
  snapshot?: Snapshot<Vault>;
  close: () => void;
}

export function VaultForm({ snapshot, close }: Props) {
  const vault = snapshot?.resource;
  const updateSearch = useUpdateSearchParams();
  const [name, setName] = useState(vault?.name ?? "");
  const [access, setAccess] = useState(vault?.access ?? "public");
  const [encryptionChoice, setEncryptionChoice] = useState<boolean>();
  // Encryption is permanent, so it is never preselected for an existing vault.
  const encrypts =
    encryptionChoice ?? (vault ? Boolean(vault.serverSideEncryption) : access !== "public");
  const [site, setSite] = useState(vault?.site ?? false);
  const [compress, setCompress] = useState(vault?.compress ?? false);
  const { defaultRenew = false, defaultBatch = false } = useApiQuery("getCaller").data ?? {};
  const defaults = { renew: defaultRenew, batch: defaultBatch };
  // The deployment's defaults may arrive after the dialog has opened.
  const [renewChoice, setRenewChoice] = useState(vault?.renew);
  const renew = renewChoice ?? defaults.renew;
  const [epochs, setEpochs] = useState(String(vault?.epochs ?? ""));
  const termEpochs = Math.max(0, Math.trunc(Number(epochs)));
  const [batchChoice, setBatchChoice] = useState(vault?.batch);
  const batch = batchChoice ?? defaults.batch;
  const [batchDelay, setBatchDelay] = useState(String(vault?.batchDelay ?? ""));
  const [repackChoice, setRepackChoice] = useState(vault?.repack);
  const repack = repackChoice ?? (!vault && encrypts);
  const quota = vault?.maxBytes ? String(Number((vault.maxBytes / GIB).toPrecision(4))) : "";
  const [quotaInput, setQuotaInput] = useState(quota);
  const enteredBytes = quotaInput.trim() ? Math.round(Number(quotaInput) * GIB) : null;
  const create = useApiMutation("createVault", { invalidates: INVALIDATED_BY_FILE_CHANGE });
  const update = useApiMutation("updateVault", { invalidates: INVALIDATED_BY_FILE_CHANGE });

  const values: VaultFormValues = {
    name,
    access,
    ...(encrypts && { serverSideEncryption: true }),
    site,
    compress,
    // The field shows a rounded quota, which must not replace the exact one.
    maxBytes: quotaInput === quota ? (vault?.maxBytes ?? null) : enteredBytes,
    // A Tusky backend manages these settings itself.
    ...(!vault?.backend && { renew, batch, epochs: epochs.trim() ? Number(epochs) : null }),
    ...(batch && { batchDelay: Number(batchDelay) || null }),
    ...(repackChoice !== undefined && { repack: repackChoice }),
  };
  const accessHint = vault?.hostedSite
    ? words.siteIgnoresAccess(vault.hostedSite)
    : words.accessHint;
  const patch = changedFields(values, vault ?? {});
  const mutation = vault ? update : create;
  const command = vault ? updateVaultCommand(vault, values) : createVaultCommand(values, defaults);

  const submit = () => {
    const done = (text: string) => {
      toast.success(text);
      close();
      updateSearch({ vault: name });
    };
    if (!snapshot) {
      create.mutate(
        { body: values },
        { onSuccess: () => done(words.vaultCreated(escapeInvisible(name))) },
      );
      return;
    }
    update.mutate(
      { id: snapshot.resource.id, ifMatch: snapshot.ifMatch, body: patch },
      { onSuccess: () => done(words.vaultChanged(escapeInvisible(name))) },
    );
  };

  return (
    <FormDialog
      title={vault ? words.editVaultTitle(escapeInvisible(vault.name)) : words.createVaultTitle}
      submitLabel={vault ? words.save : words.createVaultAction}
      close={close}
      onSubmit={submit}
      mutation={mutation}
      isReady={hasChanges(patch)}
    >
      <Field label={words.name} hint={words.vaultNameHint}>
        {(control) => (
          <Input
            {...control}
            required
            maxLength={100}
            value={name}
            onChange={({ target }) => setName(target.value)}
          />
        )}
      </Field>
      <Field label={words.access} hint={accessHint}>
        {(control) => (
          <Select
            {...control}
            value={access}
            onChange={({ target }) => setAccess(target.value)}
            className="max-w-full"
          >
            {Object.entries(words.accessLevels).map(([value, text]) => (
              <option key={value} value={value}>
                {text}
              </option>
            ))}
          </Select>
        )}
      </Field>
      {!vault?.encrypted && (
        <LabeledCheckbox
          checked={encrypts}
          disabled={vault?.serverSideEncryption}
          onCheckedChange={setEncryptionChoice}
        >
          {words.encryption.enable}{" "}
          <small className="block text-xs text-muted-foreground">
            {words.encryption.hint} {vault && words.encryption.existingFiles}{" "}
            {encrypts && access === "public" && words.encryption.publicVault}
          </small>
        </LabeledCheckbox>
      )}
      <LabeledCheckbox checked={site} onCheckedChange={setSite}>
        {words.siteLabel}
      </LabeledCheckbox>
      <LabeledCheckbox checked={compress} onCheckedChange={setCompress}>
        {words.compressLabel}
      </LabeledCheckbox>
      {!vault?.backend && (
        <>
          <LabeledCheckbox checked={renew} onCheckedChange={setRenewChoice}>
            {words.renewLabel}
          </LabeledCheckbox>
          {!renew && <NoRenewalNotice epochs={termEpochs} />}
          <Field label={words.epochsLabel} hint={<RetentionPeriod epochs={termEpochs} />}>
            {(control) => (
              <Input
                {...control}
                type="number"
                min={1}
                value={epochs}
                onChange={({ target }) => setEpochs(target.value)}
              />
            )}
          </Field>
          <LabeledCheckbox checked={batch} onCheckedChange={setBatchChoice}>
            {words.batchLabel}
          </LabeledCheckbox>
          {batch && (
            <Field label={words.batchDelayLabel} hint={words.batchDelayHint}>
              {(control) => (
                <Input
                  {...control}
                  type="number"
                  min={0}
                  max={3600}
                  value={batchDelay}
                  onChange={({ target }) => setBatchDelay(target.value)}
                />
              )}
            </Field>
          )}
          {renew && (
            <LabeledCheckbox checked={repack} onCheckedChange={setRepackChoice}>
              {words.repackLabel}{" "}
              <small className="block text-xs text-muted-foreground">{words.repackHint}</small>
            </LabeledCheckbox>
          )}
        </>
      )}
      <Field label={words.maxLabel} hint={words.maxHint}>
        {(control) => (
          <Input
            {...control}
            type="number"
            min={0}
            step="any"
            value={quotaInput}
            onChange={({ target }) => setQuotaInput(target.value)}
          />
        )}
      </Field>
      {command && <CopyableCommand>{command}</CopyableCommand>}
      {!vault && (
        <div className="grid grid-cols-[minmax(0,1fr)] gap-1 text-xs text-muted-foreground">
          {words.encryptedHint}
          <CopyableCommand>{createEncryptedVaultCommand(name)}</CopyableCommand>
        </div>
      )}
      <MasterKeyNotice error={mutation.error} />
    </FormDialog>
  );
}
