/** Builds the CLI commands for alert rules, channels and silences. */

import type { AlertChannel, AlertRule } from "@wcdn/client";
import { wcdn } from "@/format/shell";

/** Settings that are passed as files: secrets, to keep them out of the shell history, and multiline values. */
const FROM_FILES = ["password", "authorization", "routing_key", "headers", "body", "ca"];

/** Builds the command for a rule, with only the options that differ from `before` or from the defaults. */
export function ruleCommand(rule: AlertRule, before?: AlertRule): string {
  const former: Record<string, string> = before ? optionsOf(before) : { for: "0s" };
  const said = Object.entries(optionsOf(rule)).filter(
    ([name, value]) => value !== (former[name] ?? ""),
  );
  const isOn = rule.enabled ?? true;
  const tell = rule.channels ?? [];
  const isToldOtherwise = tell.join() !== (before?.channels ?? []).join();
  return wcdn(before ? "alerts update" : "alerts create", [rule.name || "NAME"], {
    ...Object.fromEntries(said),
    ...(isToldOtherwise && (tell.length > 0 ? { channel: tell } : { "any-channel": true })),
    ...(isOn !== (before?.enabled ?? true) && { [isOn ? "enable" : "disable"]: true }),
  });
}

function optionsOf(rule: AlertRule): Record<string, string> {
  return {
    kind: rule.kind,
    metric: rule.figure,
    by: rule.by ?? "",
    [rule.below ? "below" : "above"]: String(rule.bound),
    for: rule.for || "0s",
    severity: rule.severity ?? "",
    note: rule.note ?? "",
  };
}

export function channelCommand(channel: AlertChannel, before?: AlertChannel): string {
  const isSame = channel.kind === before?.kind;
  const former = isSame ? before.settings : {};
  const settings = Object.entries(channel.settings)
    .filter(([name, value]) => value !== former[name])
    .map(([name, value]) => `${name}=${isFromFile(channel.kind, name) ? "@FILE" : value}`);
  const emptied = Object.keys(former).filter((name) => !(name in channel.settings));
  const isOn = channel.enabled ?? true;
  return wcdn(
    before ? "alerts channels update" : "alerts channels create",
    [channel.name || "NAME", ...settings, ...emptied.map((name) => `${name}=`)],
    {
      kind: isSame ? undefined : channel.kind,
      "min-severity": channel.least === (before?.least ?? "notice") ? undefined : channel.least,
      ...(isOn !== (before?.enabled ?? true) && { [isOn ? "enable" : "disable"]: true }),
    },
  );
}

/** Returns whether a setting is passed as a file. Chat and webhook URLs grant write access; PagerDuty's URL is public. */
function isFromFile(kind: string, name: string): boolean {
  return FROM_FILES.includes(name) || (name === "url" && kind !== "pagerduty");
}

export function silenceCommand(said: {
  rule: string;
  subject: string;
  for: string;
  reason: string;
}): string {
  return wcdn("alerts silence", said.rule ? [said.rule] : [], {
    subject: said.subject || undefined,
    for: said.for,
    reason: said.reason || "TEXT",
  });
}
