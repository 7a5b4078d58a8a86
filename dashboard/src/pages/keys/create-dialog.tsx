/** Dialog that creates an API key: scopes, access, networks and expiry. */

import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { Field, Input, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { createKeyCommand } from "./commands";
import {
  EMPTY_DRAFT,
  type FieldErrors,
  fieldErrors,
  type KeyDraft,
  type KeyFieldsProps,
  keyFromDraft,
  missingPermissions,
} from "./draft";
import { DurationOptions } from "./duration-options";
import { KeyLimitFields } from "./limits";
import { MissingInput, PermissionFields } from "./permission-fields";
import { revealKeySecret } from "./secret-dialog";
import { words } from "./words";

const { form } = words;

export function CreateKeyDialog({ close }: { close: () => void }) {
  const [draft, setDraft] = useState<KeyDraft>(EMPTY_DRAFT);
  const [validationErrors, setValidationErrors] = useState<FieldErrors>({});
  const create = useApiMutation("createKey", {
    invalidates: ["listKeys"],
    onResult: (created) => {
      close();
      revealKeySecret(created);
    },
  });
  const onChange = (part: Partial<KeyDraft>) => setDraft((previous) => ({ ...previous, ...part }));
  const problems = { ...fieldErrors(create.error), ...validationErrors };
  const submit = () => {
    const { key, problems } = keyFromDraft(draft);
    setValidationErrors(problems);
    if (Object.keys(problems).length === 0) create.mutate({ body: key });
  };
  const missing = [...(draft.name.trim() ? [] : [form.missingName]), ...missingPermissions(draft)];
  return (
    <FormDialog
      preventDismiss
      wide
      title={form.title}
      submitLabel={form.action}
      close={close}
      onSubmit={submit}
      mutation={create}
      isReady={missing.length === 0}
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
      <MissingInput steps={missing} />
    </FormDialog>
  );
}

function ExpiryFields({ draft, onChange }: Pick<KeyFieldsProps, "draft" | "onChange">) {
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
