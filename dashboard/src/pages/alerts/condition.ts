/** Describes an alert rule's condition, and parses a rule from its form. */

import type { AlertRule, Figure } from "@wcdn/client";
import { words } from "./words";

const { condition } = words;

export function describeCondition(rule: AlertRule, figures: readonly Figure[]): string {
  const unit = figures.find(({ name }) => name === rule.figure)?.unit ?? "";
  const bound = rule.bound.toLocaleString("en", { maximumFractionDigits: 6 });
  const time = rule.for ?? "";
  if (rule.kind === "pattern") return condition.entries(bound, rule.figure, time);
  const figure = condition.of(rule.figure, rule.by ?? "");
  const side = rule.below ? condition.below : condition.above;
  const lasts = /^0?[a-z]*$/.test(time) ? "" : condition.for(time);
  if (rule.kind === "anomaly") return condition.unusual(figure, side, bound) + lasts;
  const threshold = unit ? `${bound} ${unit}` : bound;
  if (rule.kind === "trend")
    return condition.forecast(figure, Boolean(rule.below), threshold, time);
  return `${figure} ${side} ${threshold}${lasts}`;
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
