/** Form that creates or edits a webhook: its endpoint and event filters. */

import type { Webhook } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { changedFields, hasChanges, revisionTag } from "@/api/snapshot";
import { useListedVaults } from "@/api/vault";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { fieldErrors } from "@/pages/keys/draft";
import { ScopeLabel } from "@/pages/keys/scope-label";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { MultiValueInput } from "@/ui/multi-value-input";
import { SegmentedControl } from "@/ui/segments";
import { ALL_EVENTS, isAllEvents } from "./events";
import { revealWebhookSecret } from "./rotate";
import { words } from "./words";

interface Props {
  /** The webhook to edit. Omit it to create a new one. */
  webhook?: Webhook;
  close: () => void;
  /** Called with the new webhook's ID. */
  onCreated?: (id: string | undefined) => void;
}

const { form } = words;

export function WebhookForm({ webhook, close, onCreated }: Props) {
  // The list is polled. Only differences from the values that the form opened with are saved.
  const [existing] = useState(webhook);
  const [name, setName] = useState(existing?.name ?? "");
  const [url, setUrl] = useState(existing?.url ?? "");
  const [isAll, setAll] = useState(isAllEvents(existing?.events ?? []));
  const [events, setEvents] = useState(isAll ? [] : (existing?.events ?? []));
  const [vaults, setVaults] = useState(existing?.vaults ?? []);
  const [isAllVaults, setAllVaults] = useState(existing?.vaults.length === 0);
  const create = useApiMutation("createWebhook", {
    invalidates: ["listWebhooks"],
    onResult: ({ secret }) => {
      close();
      revealWebhookSecret(name.trim(), secret);
    },
  });
  const update = useApiMutation("updateWebhook", {
    invalidates: ["listWebhooks"],
    successMessage: ({ name }) => words.updated(formatInlineName(name)),
  });
  const mutation = existing ? update : create;
  const problems = fieldErrors(mutation.error);
  const values = {
    name: name.trim(),
    url: url.trim(),
    events: isAll ? [ALL_EVENTS] : events,
    vaults: isAllVaults ? [] : vaults,
  };
  const patch = changedFields(values, existing ?? {});
  const confirmation = isAllVaults && patch.vaults && { allVaults: true };
  const submit = () => {
    if (existing) {
      const ifMatch = revisionTag(existing.revision);
      const body = { ...patch, ...confirmation };
      update.mutate({ id: existing.id, ifMatch, body }, { onSuccess: close });
      return;
    }
    const body = { ...values, ...confirmation };
    create.mutate({ body }, { onSuccess: ({ webhook }) => onCreated?.(webhook?.id) });
  };
  const hasVaults = isAllVaults || vaults.length > 0;
  const eventOption = events.length > 0 ? patch.events : "EVENT";
  const filterOptions = {
    event: isAll ? undefined : eventOption,
    "any-event": isAll && patch.events !== undefined,
    vault: hasVaults ? patch.vaults : "VAULT",
    "any-vault": Boolean(confirmation),
  };
  const command = existing
    ? wcdnCommand("webhooks update", [existing.id], {
        name: patch.name,
        url: patch.url,
        ...filterOptions,
      })
    : wcdnCommand("webhooks create", [values.name || "NAME", values.url || "URL"], filterOptions);
  const hasFilters = (isAll || events.length > 0) && hasVaults;
  const isReady = values.name !== "" && values.url !== "" && hasFilters && hasChanges(patch);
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
      <VaultFilter
        isAll={isAllVaults}
        setAll={setAllVaults}
        vaults={vaults}
        change={setVaults}
        problem={problems.vaults}
      />
    </FormDialog>
  );
}

interface VaultFilterProps {
  isAll: boolean;
  setAll: (isAll: boolean) => void;
  vaults: string[];
  change: (vaults: string[]) => void;
  problem: string | undefined;
}

function VaultFilter({ isAll, setAll, vaults, change, problem }: VaultFilterProps) {
  const all = useListedVaults();
  return (
    <fieldset className="grid gap-2">
      <legend className="mb-1 font-medium">{form.source}</legend>
      <SegmentedControl
        label={form.source}
        value={isAll ? "all" : "some"}
        onChange={(choice) => setAll(choice === "all")}
        options={[
          ["all", form.allVaults],
          ["some", form.someVaults],
        ]}
      />
      {isAll ? (
        <p className="text-xs text-muted-foreground">{form.allVaultsHint}</p>
      ) : (
        <MultiValueInput
          label={form.vaults}
          hint={form.vaultsHint}
          problem={problem}
          value={vaults}
          onChange={change}
          suggestions={all?.map((vault) => vault.name) ?? []}
        />
      )}
    </fieldset>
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
