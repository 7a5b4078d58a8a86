/** Panel that lists active silences, and the dialog that creates one. */

import type { Alert, NewSilence, Silence } from "@wcdn/client";
import { Plus } from "lucide-react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { escapeInvisible } from "@/format/escape";
import { Button } from "@/ui/button";
import { Field, Input, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { Panel, PanelBody } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { silenceCliCommand } from "./commands";
import { ruleLabel } from "./labels";
import { words } from "./words";

const SILENCE_MUTATION_OPTIONS = { invalidates: ["listSilences" as const, "listAlerts" as const] };

/** The form's value for a silence of every rule. No rule can have this name. */
const ALL_RULES = "*";

const { form } = words;

export function SilencesPanel({ onCreate }: { onCreate: () => void }) {
  const silences = useApiQuery("listSilences", {}, { pollSeconds: 30 });
  const canCreate = useCanCall("createSilence");
  const canEnd = useCanCall("deleteSilence");
  const endMutation = useApiMutation("deleteSilence", {
    ...SILENCE_MUTATION_OPTIONS,
    successMessage: () => words.toasts.silenceEnded,
    errorMessage: words.toasts.endSilenceFailed,
  });
  return (
    <Panel
      title={words.silences}
      aside={
        canCreate && (
          <Button onClick={onCreate}>
            <Plus /> {words.newSilence}
          </Button>
        )
      }
    >
      <QueryStateView
        query={silences}
        resourceName={words.silencesNoun}
        empty={({ items }) =>
          items.length === 0 && (
            <PanelBody className="text-muted-foreground">{words.noSilences}</PanelBody>
          )
        }
      >
        {({ items }) => (
          <ul className="divide-y">
            {items.map((silence) => (
              <li
                key={silence.id}
                className="grid grid-cols-[minmax(0,1fr)_auto] items-start gap-2 py-2 pr-3 pl-4 max-sm:pl-3"
              >
                <div className="min-w-0 break-words">
                  <UntrustedText className="font-medium" text={describeSilenceScope(silence)} />{" "}
                  {words.until} <FormattedTimestamp at={silence.until} />
                  <small className="block text-xs text-muted-foreground">
                    <UntrustedText text={silence.reason} /> ·{" "}
                    <UntrustedText text={silence.createdBy} />
                  </small>
                </div>
                {canEnd && (
                  <Button
                    disabled={endMutation.isPending}
                    aria-label={words.endSilence(escapeInvisible(describeSilenceScope(silence)))}
                    onClick={() => endMutation.mutate({ id: silence.id })}
                  >
                    {words.end}
                  </Button>
                )}
              </li>
            ))}
          </ul>
        )}
      </QueryStateView>
    </Panel>
  );
}

/** Describes what a silence matches: a rule, a subject, both, or all alerts. */
export function describeSilenceScope({ rule, subject }: Pick<Silence, "rule" | "subject">): string {
  if (rule && subject) return words.ruleAndSubject(ruleLabel(rule), subject);
  return ruleLabel(rule ?? "") || subject || words.allAlerts;
}

interface DialogProps {
  /** The alert to silence, or "new" to let the user choose. */
  alert: Alert | "new";
  close: () => void;
}

export function SilenceDialog({ alert, close }: DialogProps) {
  const rules = useApiQuery("listRules").data?.items ?? [];
  const silence = useApiMutation("createSilence", {
    ...SILENCE_MUTATION_OPTIONS,
    successMessage: () => words.toasts.silenced,
  });
  const submit = (fields: FormData) => {
    silence.mutate({ body: silenceFromForm(fields) }, { onSuccess: close });
  };
  const targetAlert = alert === "new" ? undefined : alert;
  const names = rules.map(({ name }) => name);
  return (
    <FormDialog
      title={form.silenceTitle}
      submitLabel={form.silence}
      close={close}
      onSubmit={submit}
      mutation={silence}
      command={(fields) => silenceCliCommand(silenceFromForm(fields))}
    >
      <p>{form.silenceDetail}</p>
      <Field label={words.rule}>
        {(control) => (
          <Select
            {...control}
            key={names.length}
            name="rule"
            required
            defaultValue={targetAlert?.rule ?? ""}
          >
            <option value="">{form.chooseRule}</option>
            <option value={ALL_RULES}>{form.allRules}</option>
            {(targetAlert && !names.includes(targetAlert.rule)
              ? [targetAlert.rule, ...names]
              : names
            ).map((name) => (
              <option key={name} value={name}>
                {ruleLabel(name)}
              </option>
            ))}
          </Select>
        )}
      </Field>
      <Field label={form.subject} hint={form.subjectHint}>
        {(control) => (
          <Input {...control} name="subject" defaultValue={targetAlert?.subject ?? ""} />
        )}
      </Field>
      <Field label={form.duration}>
        {(control) => (
          <Select {...control} name="for" defaultValue="2h">
            {Object.entries(form.durations).map(([duration, name]) => (
              <option key={duration} value={duration}>
                {name}
              </option>
            ))}
          </Select>
        )}
      </Field>
      <Field label={form.reason} hint={form.reasonHint}>
        {(control) => (
          <Input {...control} name="reason" required maxLength={200} autoComplete="off" />
        )}
      </Field>
    </FormDialog>
  );
}

function silenceFromForm(fields: FormData): NewSilence {
  const text = (name: string) => String(fields.get(name) ?? "").trim();
  return {
    ...(text("rule") === ALL_RULES ? { allRules: true } : { rule: text("rule") }),
    ...(text("subject") && { subject: text("subject") }),
    for: text("for"),
    reason: text("reason"),
  };
}
