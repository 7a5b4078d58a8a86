/** Of what nobody is told, until when and why. */

import type { Alert, Silence } from "@wcdn/client";
import { Plus } from "lucide-react";
import { useCall, useChange } from "@/api/calls";
import { useMay } from "@/api/session";
import { visible } from "@/format/visible";
import { Button } from "@/ui/button";
import { Field, Input, Select } from "@/ui/field";
import { Time } from "@/ui/figure";
import { Foreign } from "@/ui/foreign";
import { FormDialog } from "@/ui/form-dialog";
import { Panel, PanelBody } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { lineOfSilence } from "./line";
import { words } from "./words";

const OUTDATED = { outdates: ["listSilences" as const, "listAlerts" as const] };

const { form } = words;

export function Silences({ make }: { make: () => void }) {
  const silences = useCall("listSilences", {}, { every: 30 });
  const mayMake = useMay("createSilence");
  const mayEnd = useMay("deleteSilence");
  const end = useChange("deleteSilence", {
    ...OUTDATED,
    done: () => words.done.ended,
    failed: words.done.notEnded,
  });
  return (
    <Panel
      title={words.silences}
      aside={
        mayMake && (
          <Button onClick={make}>
            <Plus /> {words.newSilence}
          </Button>
        )
      }
    >
      <StateView
        query={silences}
        what={words.theSilences}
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
                  <Foreign className="font-medium" of={matched(silence)} /> {words.until}{" "}
                  <Time at={silence.until} />
                  <small className="block text-xs text-muted-foreground">
                    <Foreign of={silence.reason} /> · <Foreign of={silence.createdBy} />
                  </small>
                </div>
                {mayEnd && (
                  <Button
                    disabled={end.isPending}
                    aria-label={words.endSilence(visible(matched(silence)))}
                    onClick={() => end.mutate({ id: silence.id })}
                  >
                    {words.end}
                  </Button>
                )}
              </li>
            ))}
          </ul>
        )}
      </StateView>
    </Panel>
  );
}

/** What it is of: a rule, a node or region, both, or everything. */
export function matched({ rule, subject }: Pick<Silence, "rule" | "subject">): string {
  if (rule && subject) return words.of(rule, subject);
  return rule || subject || words.everything;
}

interface DialogProps {
  /** What to silence; "new" if that is to be chosen. */
  alert: Alert | "new";
  close: () => void;
}

export function SilenceDialog({ alert, close }: DialogProps) {
  const rules = useCall("listRules").data?.items ?? [];
  const silence = useChange("createSilence", { ...OUTDATED, done: () => words.done.silenced });
  const submit = (fields: FormData) => {
    const { rule, subject, ...said } = silenceOf(fields);
    const body = { ...(rule && { rule }), ...(subject && { subject }), ...said };
    silence.mutate({ body }, { onSuccess: close });
  };
  const of = alert === "new" ? undefined : alert;
  const names = rules.map(({ name }) => name);
  return (
    <FormDialog
      title={form.silenceTitle}
      action={form.silence}
      close={close}
      submit={submit}
      change={silence}
      line={(fields) => lineOfSilence(silenceOf(fields))}
    >
      <p>{form.silenceDetail}</p>
      <Field label={words.rule}>
        {(control) => (
          <Select {...control} key={names.length} name="rule" defaultValue={of?.rule ?? ""}>
            <option value="">{form.allRules}</option>
            {(of && !names.includes(of.rule) ? [of.rule, ...names] : names).map((name) => (
              <option key={name}>{name}</option>
            ))}
          </Select>
        )}
      </Field>
      <Field label={form.subject} hint={form.subjectHint}>
        {(control) => <Input {...control} name="subject" defaultValue={of?.subject ?? ""} />}
      </Field>
      <Field label={form.for}>
        {(control) => (
          <Select {...control} name="for" defaultValue="2h">
            {Object.entries(form.spans).map(([span, name]) => (
              <option key={span} value={span}>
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

function silenceOf(fields: FormData) {
  const text = (name: string) => String(fields.get(name) ?? "").trim();
  return {
    rule: text("rule"),
    subject: text("subject"),
    for: text("for"),
    reason: text("reason"),
  };
}
