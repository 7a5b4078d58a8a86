/** Form that creates or edits a webhook: its endpoint and event filters. */

import type { MadeWebhook, Webhook } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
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
  webhook?: Webhook;
  close: () => void;
  onCreated?: (webhook: MadeWebhook) => void;
}

const { form } = words;

export function WebhookForm({ webhook: existing, close, onCreated }: Props) {
  const [name, setName] = useState(existing?.name ?? "");
  const [url, setUrl] = useState(existing?.url ?? "");
  const [isAll, setAll] = useState(!existing?.events.length);
  const [events, setEvents] = useState(existing?.events ?? []);
  const [vaults, setVaults] = useState(existing?.vaults ?? []);
  const create = useApiMutation("createWebhook", { invalidates: ["listWebhooks"] });
  const all = useApiQuery("listVaults", { limit: 1_000 }, { enabled: useCanCall("listVaults") });
  const update = useApiMutation("updateWebhook", {
    invalidates: ["listWebhooks"],
    successMessage: ({ name }) => words.updated(formatInlineName(name)),
  });
  const mutation = existing ? update : create;
  const problems = fieldErrors(mutation.error);
  const submit = () => {
    const becomesUnfiltered = vaults.length === 0 && existing?.vaults.length !== 0;
    const filter = { vaults, ...(becomesUnfiltered && { allVaults: true }) };
    const body = { name: name.trim(), url: url.trim(), events: isAll ? [] : events, ...filter };
    if (existing) update.mutate({ id: existing.id, body }, { onSuccess: close });
    else create.mutate({ body }, { onSuccess: onCreated });
  };
  const filterOptions = { event: isAll ? [] : events, vault: vaults };
  const command = existing
    ? wcdnCommand("webhooks update", [existing.id], {
        name: name.trim() === existing.name ? undefined : name.trim(),
        url: url.trim() === existing.url ? undefined : url.trim(),
        ...filterOptions,
        "any-event": isAll,
        "any-vault": vaults.length === 0,
      })
    : wcdnCommand("webhooks create", [name.trim() || "NAME", url.trim() || "URL"], filterOptions);
  const isReady = name.trim() !== "" && url.trim() !== "" && (isAll || events.length > 0);
  return (
    <FormDialog
      preventDismiss
      wide
      title={existing ? form.changeTitle(formatInlineName(existing.name)) : form.title}
      submitLabel={existing ? form.changeAction : form.action}
      close={close}
      onSubmit={submit}
      mutation={mutation}
      isReady={isReady}
      command={command}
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
        onChange={setVaults}
        suggestions={all.data?.items.map((vault) => vault.name) ?? []}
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

function EventFilter({ isAll, setAll, events, change: update }: EventFilterProps) {
  const isClass = (event: string) => event in words.eventGroups;
  return (
    <fieldset className="grid gap-2">
      <legend className="mb-1 font-medium">{form.events}</legend>
      <SegmentedControl
        label={form.events}
        value={isAll ? "all" : "some"}
        onChange={(choice) => setAll(choice === "all")}
        options={[
          ["all", form.allEvents],
          ["some", form.someEvents],
        ]}
      />
      {!isAll && (
        <>
          <div className="grid gap-x-4 sm:grid-cols-2">
            {Object.entries(words.eventGroups).map(([name, description]) => (
              <LabeledCheckbox
                key={name}
                checked={events.includes(name)}
                onCheckedChange={(isOn) =>
                  update(isOn ? [...events, name] : events.filter((value) => value !== name))
                }
              >
                <ScopeLabel name={name}>{description}</ScopeLabel>
              </LabeledCheckbox>
            ))}
          </div>
          <MultiValueInput
            label={form.types}
            hint={form.typesHint}
            value={events.filter((value) => !isClass(value))}
            onChange={(types) => update([...events.filter(isClass), ...types])}
          />
        </>
      )}
    </fieldset>
  );
}
