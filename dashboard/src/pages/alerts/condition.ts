/** Describes an alert rule's condition, and parses a rule from its form. */

import type { AlertRule, Figure } from "@wcdn/client";
import { groupLabel, metricLabel, unitLabel } from "./labels";
import { words } from "./words";

const { condition } = words;

export function describeCondition(rule: AlertRule, metrics: readonly Figure[]): string {
  const unit = metrics.find(({ name }) => name === rule.figure)?.unit ?? "";
  const boundText = rule.bound.toLocaleString("en", { maximumFractionDigits: 6 });
  const time = spellDuration(rule.for ?? "");
  if (rule.kind === "pattern") return condition.entries(boundText, rule.figure, time);
  const metric = condition.groupedMetric(metricLabel(rule.figure), groupLabel(rule.by ?? ""));
  const direction = rule.below ? condition.below : condition.above;
  const durationSuffix = /^0?[a-z]*$/.test(rule.for ?? "") ? "" : condition.for(time);
  if (rule.kind === "anomaly")
    return condition.anomaly(metric, direction, boundText) + durationSuffix;
  const threshold = unit ? `${boundText} ${unitLabel(unit)}` : boundText;
  if (rule.kind === "trend")
    return condition.forecast(metric, Boolean(rule.below), threshold, time);
  return `${metric} ${direction} ${threshold}${durationSuffix}`;
}

/** Spells out a duration without rounding it: "1h30m" becomes "1 hour 30 minutes". */
function spellDuration(duration: string): string {
  const spell = (part: string, count: string, unit: string) =>
    `${condition.durations[unit]?.(Number(count)) ?? part} `;
  return duration.replace(/(\d+)([a-z]+) ?/g, spell).trim();
}

/** Builds a rule from the form data. `before` is the rule being edited, if any. */
export function ruleFromForm(fields: FormData, before?: AlertRule): AlertRule {
  const text = (name: string) => String(fields.get(name) ?? "").trim();
  const time = text("for");
  return {
    name: before?.name ?? text("name"),
    kind: text("kind"),
    figure: text("figure"),
    by: text("by"),
    below: text("side") === "below",
    bound: Number(text("bound")),
    ...(time && { for: time }),
    severity: text("severity"),
    channels: fields.getAll("channels").map(String),
    note: text("note").replace(/\s+/g, " "),
    enabled: fields.has("enabled"),
  };
}
