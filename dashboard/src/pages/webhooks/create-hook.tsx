/** Form that creates a purge hook, then shows its path and secret once. */

import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { inlineName } from "@/format/escape";
import { wcdn } from "@/format/shell";
import { fieldErrors } from "@/pages/keys/draft";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { OneTimeSecretDialog } from "@/ui/one-time-secret";
import { words } from "./words";

const { hooks, once } = words;
const { form } = hooks;

export function CreateHookDialog({ close }: { close: () => void }) {
  const [name, setName] = useState("");
  const [all, setAll] = useState(false);
  const [force, setForce] = useState(false);
  const make = useApiMutation("createHook", { outdates: ["listHooks"] });
  if (make.data) {
    const { path, secret } = make.data;
    const secrets = [[once.path, path] as const, [once.secret, secret] as const];
    return (
      <OneTimeSecretDialog title={hooks.once(inlineName(name))} secrets={secrets} stored={close}>
        {once.hookWhy}
      </OneTimeSecretDialog>
    );
  }
  const submit = () => {
    make.mutate({ body: { name: name.trim(), all, force } });
  };
  return (
    <FormDialog
      isBinding
      title={form.title}
      action={form.action}
      close={close}
      submit={submit}
      change={make}
      isReady={name.trim() !== ""}
      line={wcdn("hooks create", [name.trim() || "NAME"], { all, force })}
    >
      <p>{hooks.explanation}</p>
      <Field label={form.name} hint={form.nameHint} problem={fieldErrors(make.error).name}>
        {(control) => (
          <Input
            {...control}
            value={name}
            onChange={(event) => setName(event.target.value)}
            autoComplete="off"
            spellCheck={false}
          />
        )}
      </Field>
      <LabeledCheckbox checked={all} change={setAll}>
        {form.all}
      </LabeledCheckbox>
      <LabeledCheckbox checked={force} change={setForce}>
        {form.force}
      </LabeledCheckbox>
    </FormDialog>
  );
}
