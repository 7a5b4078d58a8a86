/** Form that creates or edits a webhook: its endpoint and event filters. */

import type { MadeWebhook, Webhook } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { inlineName } from "@/format/escape";
import { wcdn } from "@/format/shell";
import { fieldErrors } from "@/pages/keys/draft";
import { ScopeLabel } from "@/pages/keys/scope-label";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { MultiValueInput } from "@/ui/multi-value-input";
import { SegmentedControl } from "@/ui/segments";
import { words } from "./words";

interface Props {
  /** The webhook to edit. Omit it to create a new one. */
  of?: Webhook;
  close: () => void;
  made?: (webhook: MadeWebhook) => void;
}

const { form } = words;

export function WebhookForm({ of: known, close, made }: Props) {
  const [name, setName] = useState(known?.name ?? "");
  const [url, setUrl] = useState(known?.url ?? "");
  const [isAll, setAll] = useState(!known?.events.length);
  const [events, setEvents] = useState(known?.events ?? []);
  const [vaults, setVaults] = useState(known?.vaults ?? []);
  const make = useApiMutation("createWebhook", { outdates: ["listWebhooks"] });
  const all = useApiQuery("listVaults", { limit: 1_000 }, { enabled: useCanCall("listVaults") });
  const change = useApiMutation("updateWebhook", {
    outdates: ["listWebhooks"],
    done: ({ name }) => words.changed(inlineName(name)),
  });
  const asked = known ? change : make;
  const problems = fieldErrors(asked.error);
  const submit = () => {
    const body = { name: name.trim(), url: url.trim(), events: isAll ? [] : events, vaults };
    if (known) change.mutate({ id: known.id, body }, { onSuccess: close });
    else make.mutate({ body }, { onSuccess: made });
  };
  const wanted = { event: isAll ? [] : events, vault: vaults };
  const line = known
    ? wcdn("webhooks update", [known.id], {
        name: name.trim() === known.name ? undefined : name.trim(),
        url: url.trim() === known.url ? undefined : url.trim(),
        ...wanted,
        "any-event": isAll,
        "any-vault": vaults.length === 0,
      })
    : wcdn("webhooks create", [name.trim() || "NAME", url.trim() || "URL"], wanted);
  const isReady = name.trim() !== "" && url.trim() !== "" && (isAll || events.length > 0);
  return (
    <FormDialog
      isBinding
      wide
      title={known ? form.changeTitle(inlineName(known.name)) : form.title}
      action={known ? form.changeAction : form.action}
      close={close}
      submit={submit}
      change={asked}
      isReady={isReady}
      line={line}
    >
      <Field label={form.name} hint={form.nameHint} problem={problems.name}>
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
      <Field label={form.url} hint={form.urlHint} problem={problems.url}>
        {(control) => (
          <Input
            {...control}
            value={url}
            onChange={(event) => setUrl(event.target.value)}
            inputMode="url"
            placeholder="https://"
            autoComplete="off"
            spellCheck={false}
          />
        )}
      </Field>
      <EventFilter isAll={isAll} setAll={setAll} events={events} change={setEvents} />
      {problems.events && <p className="text-xs text-destructive">{problems.events}</p>}
      <MultiValueInput
        label={form.vaults}
        hint={form.vaultsHint}
        problem={problems.vaults}
        value={vaults}
        change={setVaults}
        known={all.data?.items.map((vault) => vault.name) ?? []}
      />
    </FormDialog>
  );
}

interface EventFilterProps {
  isAll: boolean;
  setAll: (isAll: boolean) => void;
  events: string[];
  change: (events: string[]) => void;
}

function EventFilter({ isAll, setAll, events, change }: EventFilterProps) {
  const isClass = (event: string) => event in words.classes;
  return (
    <fieldset className="grid gap-2">
      <legend className="mb-1 font-medium">{form.events}</legend>
      <SegmentedControl
        label={form.events}
        value={isAll ? "all" : "some"}
        change={(choice) => setAll(choice === "all")}
        of={[
          ["all", form.allEvents],
          ["some", form.someEvents],
        ]}
      />
      {!isAll && (
        <>
          <div className="grid gap-x-4 sm:grid-cols-2">
            {Object.entries(words.classes).map(([name, what]) => (
              <LabeledCheckbox
                key={name}
                checked={events.includes(name)}
                change={(isOn) =>
                  change(isOn ? [...events, name] : events.filter((it) => it !== name))
                }
              >
                <ScopeLabel name={name}>{what}</ScopeLabel>
              </LabeledCheckbox>
            ))}
          </div>
          <MultiValueInput
            label={form.types}
            hint={form.typesHint}
            value={events.filter((it) => !isClass(it))}
            change={(types) => change([...events.filter(isClass), ...types])}
          />
        </>
      )}
    </fieldset>
  );
}
