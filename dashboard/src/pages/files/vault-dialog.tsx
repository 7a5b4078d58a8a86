/** Makes a vault, or changes what is true of one. */

import type { Vault } from "@wcdn/client";
import { useState } from "react";
import { useChange } from "@/api/calls";
import { visible } from "@/format/visible";
import { CopyLine } from "@/ui/copy";
import { Field, Input, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { Tick } from "@/ui/tick";
import { toast } from "@/ui/toast";
import { ABOUT_FILES } from "./change";
import { Retention } from "./retention";
import { useShow } from "./search";
import {
  differing,
  lineToChangeVault,
  lineToEncrypt,
  lineToMakeVault,
  type VaultSaid,
} from "./vault-line";
import { words } from "./words";

const GIB = 2 ** 30;

export function VaultDialog({ vault, close }: { vault?: Vault; close: () => void }) {
  const show = useShow();
  const [name, setName] = useState(vault?.name ?? "");
  const [access, setAccess] = useState(vault?.access ?? "public");
  const [site, setSite] = useState(vault?.site ?? false);
  const [renew, setRenew] = useState(vault?.renew ?? false);
  const [epochs, setEpochs] = useState(String(vault?.epochs ?? ""));
  const quota = vault?.maxBytes ? String(Number((vault.maxBytes / GIB).toPrecision(4))) : "";
  const [most, setMost] = useState(quota);
  const enteredBytes = most.trim() ? Math.round(Number(most) * GIB) : null;
  const make = useChange("createVault", { outdates: ABOUT_FILES });
  const change = useChange("updateVault", { outdates: ABOUT_FILES });

  const said: VaultSaid = {
    name,
    access,
    site,
    // The field shows a rounded quota, which must not replace the exact one.
    maxBytes: most === quota ? (vault?.maxBytes ?? null) : enteredBytes,
    // A backend decides these by itself.
    ...(!vault?.backend && { renew, epochs: epochs.trim() ? Number(epochs) : null }),
  };
  const line = vault ? lineToChangeVault(vault, said) : lineToMakeVault(said);

  const submit = () => {
    const done = (told: string) => {
      toast.done(told);
      close();
      show({ vault: name });
    };
    if (!vault) {
      make.mutate({ body: said }, { onSuccess: () => done(words.vaultMade(visible(name))) });
      return;
    }
    // What somebody else changed meanwhile stays as it is: only what differs here is said.
    change.mutate(
      { id: vault.id, ifMatch: "*", body: differing(said, vault) },
      { onSuccess: () => done(words.vaultChanged(visible(name))) },
    );
  };

  return (
    <FormDialog
      title={vault ? words.changeVaultTitle(visible(vault.name)) : words.makeVault}
      action={vault ? words.save : words.makeVaultAction}
      close={close}
      submit={submit}
      change={vault ? change : make}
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
      <Field label={words.access} hint={words.accessHint}>
        {(control) => (
          <Select
            {...control}
            value={access}
            onChange={({ target }) => setAccess(target.value)}
            className="max-w-full"
          >
            {Object.entries(words.accesses).map(([value, told]) => (
              <option key={value} value={value}>
                {told}
              </option>
            ))}
          </Select>
        )}
      </Field>
      <Tick checked={site} change={setSite}>
        {words.siteLabel}
      </Tick>
      {!vault?.backend && (
        <>
          <Tick checked={renew} change={setRenew}>
            {words.renewLabel}
          </Tick>
          <Field
            label={words.epochsLabel}
            hint={<Retention epochs={Math.max(0, Math.trunc(Number(epochs)))} />}
          >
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
        </>
      )}
      <Field label={words.maxLabel} hint={words.maxHint}>
        {(control) => (
          <Input
            {...control}
            type="number"
            min={0}
            step="any"
            value={most}
            onChange={({ target }) => setMost(target.value)}
          />
        )}
      </Field>
      {line && <CopyLine>{line}</CopyLine>}
      {!vault && (
        <div className="grid grid-cols-[minmax(0,1fr)] gap-1 text-xs text-muted-foreground">
          {words.encryptedLine}
          <CopyLine>{lineToEncrypt(name)}</CopyLine>
        </div>
      )}
    </FormDialog>
  );
}
