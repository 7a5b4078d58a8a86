/** Dialog that creates an API key: scopes, vaults, networks and expiry. */

import type { MadeKey } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { Field, Input, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { createKeyCommand } from "./commands";
import { type Draft, EMPTY, type FieldErrors, fieldErrors, keyFrom } from "./draft";
import { DurationOptions } from "./duration-options";
import { Limits } from "./limits";
import { PermissionFields, type PermissionFieldsProps } from "./permission-fields";
import { words } from "./words";

interface Props {
  close: () => void;
  made: (key: MadeKey) => void;
}

const { form } = words;

export function CreateKeyDialog({ close, made }: Props) {
  const [draft, setDraft] = useState<Draft>(EMPTY);
  const [wrong, setWrong] = useState<FieldErrors>({});
  const make = useApiMutation("createKey", { outdates: ["listKeys"] });
  const change = (part: Partial<Draft>) => setDraft((former) => ({ ...former, ...part }));
  const problems = { ...fieldErrors(make.error), ...wrong };
  const submit = () => {
    const { key, problems } = keyFrom(draft);
    setWrong(problems);
    if (Object.keys(problems).length === 0) make.mutate({ body: key }, { onSuccess: made });
  };
  const hasName = draft.name.trim() !== "";
  const mayAny = draft.isAll || draft.scopes.length > 0;
  const isReady = hasName && mayAny;
  return (
    <FormDialog
      isBinding
      wide
      title={form.title}
      action={form.action}
      close={close}
      submit={submit}
      change={make}
      isReady={isReady}
      line={createKeyCommand(draft)}
    >
      <Field label={form.name} hint={form.nameHint} problem={problems.name}>
        {(control) => (
          <Input
            {...control}
            value={draft.name}
            onChange={(event) => change({ name: event.target.value })}
            autoComplete="off"
            spellCheck={false}
          />
        )}
      </Field>
      <PermissionFields draft={draft} change={change} problems={problems} />
      <ExpiryFields draft={draft} change={change} />
      <Limits draft={draft} change={change} problems={problems} />
      {!isReady && (
        <p role="status" className="text-muted-foreground">
          {hasName ? form.lacksScope : mayAny ? form.lacksName : form.lacksBoth}
        </p>
      )}
    </FormDialog>
  );
}

function ExpiryFields({ draft, change }: Pick<PermissionFieldsProps, "draft" | "change">) {
  const endsByRotation = draft.rotate !== "" && draft.endsIfNot;
  return (
    <div className="grid gap-4 sm:grid-cols-2">
      <Field label={form.rotate}>
        {(control) => (
          <Select
            {...control}
            className="w-full"
            value={draft.rotate}
            onChange={(event) => change({ rotate: event.target.value })}
          >
            <DurationOptions of={form.everySpans} />
          </Select>
        )}
      </Field>
      <Field label={form.ends}>
        {(control) => (
          <Select
            {...control}
            className="w-full"
            value={endsByRotation ? "" : draft.ends}
            disabled={endsByRotation}
            onChange={(event) => change({ ends: event.target.value })}
          >
            <DurationOptions of={form.spans} />
          </Select>
        )}
      </Field>
      {draft.rotate !== "" && (
        <LabeledCheckbox
          className="sm:col-span-2"
          checked={draft.endsIfNot}
          change={(endsIfNot) => change({ endsIfNot })}
        >
          {form.endsIfNot}
        </LabeledCheckbox>
      )}
    </div>
  );
}
