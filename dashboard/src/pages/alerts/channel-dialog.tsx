/** Dialog that creates or edits a notification channel. */

import type { AlertChannel } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { revisionTag } from "@/api/snapshot";
import { Field, Input, Select, TextArea } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { channelCliCommand } from "./commands";
import { SEVERITIES } from "./severity";
import { words } from "./words";

/** Settings of each channel type. A trailing `*` marks a required setting. */
const SETTINGS_BY_CHANNEL_TYPE: Record<string, readonly string[]> = {
  slack: ["url*"],
  discord: ["url*"],
  email: ["smtp*", "from*", "to*", "user", "password", "tls", "ca"],
  sms: ["url*", "to*", "body*", "headers"],
  pagerduty: ["routing_key*", "url"],
  webhook: ["url*", "authorization"],
};

/** Settings that are entered in a text area. */
const MULTILINE_SETTINGS = ["ca", "headers", "body"];

const { form } = words;

interface Props {
  /** The channel to edit, or undefined to create one. */
  channel: AlertChannel | undefined;
  close: () => void;
}

export function ChannelDialog({ channel, close }: Props) {
  const [kind, setKind] = useState(channel?.kind ?? "slack");
  const options = {
    invalidates: ["listChannels"] as const,
    successMessage: ({ name }: AlertChannel) => words.toasts.channelSaved(name),
  };
  const create = useApiMutation("createChannel", options);
  const update = useApiMutation("updateChannel", options);
  const submit = (fields: FormData) => {
    const body = channelFromForm(fields, channel?.name);
    if (!channel) return create.mutate({ body }, { onSuccess: close });
    const ifMatch = revisionTag(channel.revision ?? 0);
    update.mutate({ id: channel.name, ifMatch, body }, { onSuccess: close });
  };
  return (
    <FormDialog
      title={channel ? words.editChannel(channel.name) : form.channelTitle}
      submitLabel={form.saveChannel}
      close={close}
      onSubmit={submit}
      mutation={channel ? update : create}
      command={(fields) => channelCliCommand(channelFromForm(fields, channel?.name), channel)}
    >
      {!channel && (
        <Field label={form.name} hint={form.nameHint}>
          {(control) => (
            <Input {...control} name="name" required pattern="[a-z0-9\-]+" maxLength={60} />
          )}
        </Field>
      )}
      <Field label={form.channelKind}>
        {(control) => (
          <Select
            {...control}
            name="kind"
            value={kind}
            onChange={({ target }) => setKind(target.value)}
          >
            {Object.keys(SETTINGS_BY_CHANNEL_TYPE).map((value) => (
              <option key={value} value={value}>
                {words.channelKinds[value]}
              </option>
            ))}
          </Select>
        )}
      </Field>
      {SETTINGS_BY_CHANNEL_TYPE[kind]?.map((setting) => {
        const name = setting.replace("*", "");
        const shared = {
          name: `settings.${name}`,
          required: setting !== name,
          defaultValue: channel?.kind === kind ? channel.settings[name] : "",
          autoComplete: "off",
          spellCheck: false,
        };
        return (
          <Field
            key={`${kind} ${name}`}
            label={words.settings[name] ?? name}
            hint={words.hints[name]}
          >
            {(control) =>
              MULTILINE_SETTINGS.includes(name) ? (
                <TextArea {...control} {...shared} />
              ) : (
                <Input {...control} {...shared} />
              )
            }
          </Field>
        );
      })}
      {channel && <p className="text-xs text-muted-foreground">{form.secret}</p>}
      <Field label={form.minSeverity}>
        {(control) => (
          <Select {...control} name="least" defaultValue={channel?.least ?? "notice"}>
            {SEVERITIES.map((value) => (
              <option key={value} value={value}>
                {words.minSeverities[value]}
              </option>
            ))}
          </Select>
        )}
      </Field>
      <LabeledCheckbox name="enabled" defaultChecked={channel?.enabled ?? true}>
        {form.enabled}
      </LabeledCheckbox>
    </FormDialog>
  );
}

/** Builds a channel from the form data, omitting empty settings. */
export function channelFromForm(
  fields: FormData,
  name = String(fields.get("name") ?? ""),
): AlertChannel {
  const settings = [...fields].flatMap(([field, value]) =>
    field.startsWith("settings.") && value !== ""
      ? [[field.slice("settings.".length), String(value)] as const]
      : [],
  );
  return {
    name,
    kind: String(fields.get("kind")),
    settings: Object.fromEntries(settings),
    least: String(fields.get("least")),
    enabled: fields.has("enabled"),
  };
}
