/** Form that creates a purge hook, then shows its path and secret once. */

import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { fieldErrors } from "@/pages/keys/draft";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { revealSecret } from "@/ui/one-time-secret";
import { words } from "./words";

const { hooks, secretDialog } = words;
const { form } = hooks;

export function CreatePurgeHookDialog({ close }: { close: () => void }) {
  const [name, setName] = useState("");
  const [all, setAll] = useState(false);
  const [force, setForce] = useState(false);
  const create = useApiMutation("createHook", {
    invalidates: ["listHooks"],
    onResult: ({ path, secret }) => {
      close();
      revealSecret({
        title: hooks.secretTitle(formatInlineName(name)),
        secrets: [
          [secretDialog.path, path],
          [secretDialog.secret, secret],
        ],
        detail: secretDialog.hookExplanation,
      });
    },
  });
  const submit = () => {
    create.mutate({ body: { name: name.trim(), all, force } });
  };
  return (
    <FormDialog
      preventDismiss
      title={form.title}
      submitLabel={form.action}
      close={close}
      onSubmit={submit}
      mutation={create}
      isReady={name.trim() !== ""}
      command={wcdnCommand("cache hooks create", [name.trim() || "NAME"], { all, force })}
    >
      <p>{hooks.explanation}</p>
      <Field label={form.name} hint={form.nameHint} problem={fieldErrors(create.error).name}>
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
      <LabeledCheckbox checked={all} onCheckedChange={setAll}>
        {form.all}
      </LabeledCheckbox>
      <LabeledCheckbox checked={force} onCheckedChange={setForce}>
        {form.force}
      </LabeledCheckbox>
    </FormDialog>
  );
}
