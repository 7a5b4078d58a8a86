/** Dialog that creates or edits an alert rule. */

import type { AlertRule, Figure } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { revisionTag } from "@/api/snapshot";
import { Field, Input, Select, TextArea } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { ruleCliCommand } from "./commands";
import { ruleFromForm } from "./condition";
import { groupLabel, metricLabel, unitLabel } from "./labels";
import { SEVERITIES, severityName } from "./severity";
import { words } from "./words";

interface Props {
  /** The rule to edit, or undefined to create one. */
  rule: AlertRule | undefined;
  metrics: readonly Figure[];
  close: () => void;
}

const { form } = words;

export function RuleDialog({ rule, metrics, close }: Props) {
  const listed = useApiQuery("listChannels").data?.items.map(({ name }) => name) ?? [];
  // The rule keeps its channels even if the list has not loaded.
  const channels = [...new Set([...listed, ...(rule?.channels ?? [])])];
  const [kind, setKind] = useState(rule?.kind ?? "threshold");
  const options = {
    invalidates: ["listRules", "listAlerts"] as const,
    successMessage: ({ name }: AlertRule) => words.toasts.ruleSaved(name),
  };
  const create = useApiMutation("createRule", options);
  const update = useApiMutation("updateRule", options);
  const submit = (fields: FormData) => {
    const body = ruleFromForm(fields, rule);
    if (!rule) return create.mutate({ body }, { onSuccess: close });
    const ifMatch = revisionTag(rule.revision ?? 0);
    update.mutate({ id: rule.name, ifMatch, body }, { onSuccess: close });
  };
  const labels = form.kinds[kind as keyof typeof form.kinds] ?? form.kinds.threshold;
  return (
    <FormDialog
      title={rule ? words.editRule(rule.name) : form.ruleTitle}
      submitLabel={form.save}
      close={close}
      onSubmit={submit}
      mutation={rule ? update : create}
      command={(fields) => ruleCliCommand(ruleFromForm(fields, rule), rule)}
      wide
    >
      {!rule && (
        <Field label={form.name} hint={form.nameHint}>
          {(control) => (
            <Input {...control} name="name" required pattern="[a-z0-9\-]+" maxLength={60} />
          )}
        </Field>
      )}
      <Field label={form.kind} hint={labels.hint}>
        {(control) => (
          <Select
            {...control}
            name="kind"
            value={kind}
            onChange={({ target }) => setKind(target.value)}
          >
            {Object.entries(form.kinds).map(([it, { name }]) => (
              <option key={it} value={it}>
                {name}
              </option>
            ))}
          </Select>
        )}
      </Field>
      {kind === "pattern" ? (
        <Field label={form.action} hint={form.actionHint}>
          {(control) => (
            <Input
              {...control}
              name="figure"
              required
              defaultValue={rule?.kind === "pattern" ? rule.figure : ""}
            />
          )}
        </Field>
      ) : (
        <MetricFields rule={rule} metrics={metrics} />
      )}
      <div className="grid grid-cols-2 items-start gap-3">
        <Field label={labels.thresholdLabel}>
          {(control) => (
            <Input
              {...control}
              name="bound"
              type="number"
              step="any"
              required
              defaultValue={rule?.bound}
            />
          )}
        </Field>
        <Field label={labels.durationLabel} hint={labels.durationHint}>
          {(control) => <Input {...control} name="for" defaultValue={rule?.for ?? ""} />}
        </Field>
      </div>
      <Field label={form.severity}>
        {(control) => (
          <Select {...control} name="severity" defaultValue={rule?.severity ?? "warning"}>
            {SEVERITIES.map((value) => (
              <option key={value} value={value}>
                {severityName(value)}
              </option>
            ))}
          </Select>
        )}
      </Field>
      {channels.length > 0 && (
        <fieldset>
          <legend className="font-medium">{form.notify}</legend>
          <div className="flex flex-wrap gap-x-4 gap-y-1 py-1">
            {channels.map((name) => (
              <LabeledCheckbox
                key={name}
                name="channels"
                value={name}
                defaultChecked={rule?.channels?.includes(name) ?? false}
              >
                {name}
              </LabeledCheckbox>
            ))}
          </div>
          <p className="text-xs text-muted-foreground">{form.notifyHint}</p>
        </fieldset>
      )}
      <Field label={form.note} hint={form.noteHint}>
        {(control) => (
          <TextArea {...control} name="note" maxLength={500} defaultValue={rule?.note} />
        )}
      </Field>
      <LabeledCheckbox name="enabled" defaultChecked={rule?.enabled ?? true}>
        {form.enabled}
      </LabeledCheckbox>
    </FormDialog>
  );
}

/** Form fields for the rule's metric, grouping and comparison. */
function MetricFields({ rule, metrics }: Pick<Props, "rule" | "metrics">) {
  const [name, setName] = useState(
    rule && rule.kind !== "pattern" ? rule.figure : (metrics[0]?.name ?? ""),
  );
  const metric = metrics.find((metric) => metric.name === name);
  return (
    <>
      <Field label={form.metric} hint={metric?.note}>
        {(control) => (
          <Select
            {...control}
            name="figure"
            value={name}
            onChange={({ target }) => setName(target.value)}
          >
            {metrics.map((metric) => (
              <option key={metric.name} value={metric.name}>
                {metricLabel(metric.name)}
                {metric.unit && ` (${unitLabel(metric.unit)})`}
              </option>
            ))}
          </Select>
        )}
      </Field>
      <div className="grid grid-cols-2 items-start gap-3">
        <Field label={form.groupBy}>
          {(control) => (
            <Select {...control} key={name} name="by" defaultValue={rule?.by ?? ""}>
              <option value="">{form.noGrouping}</option>
              {metric?.by.map((value) => (
                <option key={value} value={value}>
                  {groupLabel(value)}
                </option>
              ))}
            </Select>
          )}
        </Field>
        <Field label={form.direction}>
          {(control) => (
            <Select {...control} name="side" defaultValue={rule?.below ? "below" : "above"}>
              <option value="above">{words.condition.above}</option>
              <option value="below">{words.condition.below}</option>
            </Select>
          )}
        </Field>
      </div>
    </>
  );
}
