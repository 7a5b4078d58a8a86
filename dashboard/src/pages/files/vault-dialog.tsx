/** Dialog that creates a vault or edits its settings. */

import type { Vault } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { hasChanges, type Snapshot } from "@/api/snapshot";
import { escapeInvisible } from "@/format/escape";
import { CopyableCommand } from "@/ui/copy";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Notice } from "@/ui/notice";
import { SnapshotLoader } from "@/ui/snapshot-loader";
import { toast } from "@/ui/toast";
import { INVALIDATED_BY_FILE_CHANGE } from "./change";
import { encryptionRule, MasterKeyNotice } from "./encryption";
import { NoRenewalNotice, RetentionPeriod } from "./retention";
import { useUpdateSearchParams } from "./search";
import { VaultAccessFields } from "./vault-access-fields";
import {
  createEncryptedVaultCommand,
  createVaultCommand,
  updateVaultCommand,
  type VaultFormValues,
  vaultPatch,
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
  const [access, setAccess] = useState(vault?.access ?? "private");
  const [wantsEncryption, setWantsEncryption] = useState(false);
  const rule = encryptionRule(vault, access);
  const requestsEncryption = rule === "optional" && wantsEncryption;
  const encrypts = rule === "automatic" || rule === "requested" || requestsEncryption;
  const [site, setSite] = useState(vault?.site ?? false);
  const [compress, setCompress] = useState(vault?.compress ?? false);
  const [renew, setRenew] = useState(vault?.renew ?? true);
  const [epochs, setEpochs] = useState(String(vault?.epochs ?? ""));
  const termEpochs = Math.max(0, Math.trunc(Number(epochs)));
  const [batch, setBatch] = useState(vault?.batch ?? true);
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
    ...(requestsEncryption && { serverSideEncryption: true }),
    site,
    compress,
    // The field shows a rounded quota, which must not replace the exact one.
    maxBytes: quotaInput === quota ? (vault?.maxBytes ?? null) : enteredBytes,
    // A Tusky backend manages these settings itself.
    ...(!vault?.backend && { renew, batch, epochs: epochs.trim() ? Number(epochs) : null }),
    ...(batch && { batchDelay: Number(batchDelay) || null }),
    ...(repackChoice !== undefined && { repack: repackChoice }),
  };
  const patch = vault ? vaultPatch(vault, values) : values;
  const mutation = vault ? update : create;
  const command = vault ? updateVaultCommand(vault, values) : createVaultCommand(values);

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
      {vault && name !== vault.name && <Notice tone="warn">{words.renameBreaksUrls}</Notice>}
      <VaultAccessFields
        vault={vault}
        access={access}
        setAccess={setAccess}
        encrypts={encrypts}
        requestEncryption={setWantsEncryption}
      />
      <LabeledCheckbox checked={site} onCheckedChange={setSite}>
        {words.siteLabel}{" "}
        {site && access !== "public" && (
          <small className="block text-xs text-muted-foreground">{words.siteNeedsPublic}</small>
        )}
      </LabeledCheckbox>
      <LabeledCheckbox checked={compress} onCheckedChange={setCompress}>
        {words.compressLabel}
      </LabeledCheckbox>
      {!vault?.backend && (
        <>
          <LabeledCheckbox checked={renew} onCheckedChange={setRenew}>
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
          <LabeledCheckbox checked={batch} onCheckedChange={setBatch}>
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
