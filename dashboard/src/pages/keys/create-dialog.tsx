/** Dialog that creates an API key: scopes, vaults, networks and expiry. */

import type { MadeKey } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { Field, Input, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { createKeyCommand } from "./commands";
import { EMPTY_DRAFT, type FieldErrors, fieldErrors, type KeyDraft, keyFromDraft } from "./draft";
import { DurationOptions } from "./duration-options";
import { KeyLimitFields } from "./limits";
import { PermissionFields, type PermissionFieldsProps } from "./permission-fields";
import { words } from "./words";

interface Props {
  close: () => void;
  onCreated: (key: MadeKey) => void;
}

const { form } = words;

export function CreateKeyDialog({ close, onCreated }: Props) {
  const [draft, setDraft] = useState<KeyDraft>(EMPTY_DRAFT);
  const [validationErrors, setValidationErrors] = useState<FieldErrors>({});
  const create = useApiMutation("createKey", { invalidates: ["listKeys"] });
  const onChange = (part: Partial<KeyDraft>) => setDraft((previous) => ({ ...previous, ...part }));
  const problems = { ...fieldErrors(create.error), ...validationErrors };
  const submit = () => {
    const { key, problems } = keyFromDraft(draft);
    setValidationErrors(problems);
    const body = { ...key, ...(draft.vaults.length === 0 && { allTenants: true }) };
    if (Object.keys(problems).length === 0) create.mutate({ body }, { onSuccess: onCreated });
  };
  const hasName = draft.name.trim() !== "";
  const hasScopes = draft.isAll || draft.scopes.length > 0;
  const isReady = hasName && hasScopes;
  return (
    <FormDialog
      preventDismiss
      wide
      title={form.title}
      submitLabel={form.action}
      close={close}
      onSubmit={submit}
      mutation={create}
      isReady={isReady}
      command={createKeyCommand(draft)}
    >
      <Field label={form.name} hint={form.nameHint} problem={problems.name}>
        {(control) => (
          <Input
            {...control}
            value={draft.name}
            onChange={(event) => onChange({ name: event.target.value })}
            autoComplete="off"
            spellCheck={false}
          />
        )}
      </Field>
      <PermissionFields draft={draft} onChange={onChange} problems={problems} />
      <ExpiryFields draft={draft} onChange={onChange} />
      <KeyLimitFields draft={draft} onChange={onChange} problems={problems} />
      {!isReady && (
        <p role="status" className="text-muted-foreground">
          {hasName ? form.missingScope : hasScopes ? form.missingName : form.missingBoth}
        </p>
      )}
    </FormDialog>
  );
}

function ExpiryFields({ draft, onChange }: Pick<PermissionFieldsProps, "draft" | "onChange">) {
  const expiresByRotation = draft.rotationDays !== "" && draft.expireIfNotRotated;
  return (
    <div className="grid gap-4 sm:grid-cols-2">
      <Field label={form.rotate}>
        {(control) => (
          <Select
            {...control}
            className="w-full"
            value={draft.rotationDays}
            onChange={(event) => onChange({ rotationDays: event.target.value })}
          >
            <DurationOptions options={form.intervals} />
          </Select>
        )}
      </Field>
      <Field label={form.expires}>
        {(control) => (
          <Select
            {...control}
            className="w-full"
            value={expiresByRotation ? "" : draft.expiryDays}
            disabled={expiresByRotation}
            onChange={(event) => onChange({ expiryDays: event.target.value })}
          >
            <DurationOptions options={form.durations} />
          </Select>
        )}
      </Field>
      {draft.rotationDays !== "" && (
        <LabeledCheckbox
          className="sm:col-span-2"
          checked={draft.expireIfNotRotated}
          onCheckedChange={(expireIfNotRotated) => onChange({ expireIfNotRotated })}
        >
          {form.expireIfNotRotated}
        </LabeledCheckbox>
      )}
    </div>
  );
}
