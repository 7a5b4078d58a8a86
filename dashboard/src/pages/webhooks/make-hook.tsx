/** A form for a new hook, whose path and secret are shown once. */

import { useState } from "react";
import { useChange } from "@/api/calls";
import { wcdn } from "@/format/shell";
import { named } from "@/format/visible";
import { told } from "@/pages/keys/draft";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { ShownOnce } from "@/ui/shown-once";
import { Tick } from "@/ui/tick";
import { words } from "./words";

const { hooks, once } = words;
const { form } = hooks;

export function MakeHook({ close }: { close: () => void }) {
  const [name, setName] = useState("");
  const [all, setAll] = useState(false);
  const [force, setForce] = useState(false);
  const make = useChange("createHook", { outdates: ["listHooks"] });
  if (make.data) {
    const { path, secret } = make.data;
    const secrets = [[once.path, path] as const, [once.secret, secret] as const];
    return (
      <ShownOnce title={hooks.once(named(name))} secrets={secrets} stored={close}>
        {once.hookWhy}
      </ShownOnce>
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
      <Field label={form.name} hint={form.nameHint} problem={told(make.error).name}>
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
      <Tick checked={all} change={setAll}>
        {form.all}
      </Tick>
      <Tick checked={force} change={setForce}>
        {form.force}
      </Tick>
    </FormDialog>
  );
}
