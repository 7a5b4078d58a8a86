/** Builds the CLI commands for alert rules, channels and silences. */

import type { AlertChannel, AlertRule, NewSilence } from "@wcdn/client";
import { wcdnCommand } from "@/format/shell";

/** Settings that are passed as files: secrets, to keep them out of the shell history, and multiline values. */
const SETTINGS_PASSED_AS_FILES = [
  "password",
  "authorization",
  "routing_key",
  "headers",
  "body",
  "ca",
];

/** Builds the command for a rule, with only the options that differ from `before` or from the defaults. */
export function ruleCliCommand(rule: AlertRule, before?: AlertRule): string {
  const previous: Record<string, string> = before ? ruleCliOptions(before) : { for: "0s" };
  const changedOptions = Object.entries(ruleCliOptions(rule)).filter(
    ([name, value]) => value !== (previous[name] ?? ""),
  );
  const isOn = rule.enabled ?? true;
  const channels = rule.channels ?? [];
  const channelsChanged = channels.join() !== (before?.channels ?? []).join();
  return wcdnCommand(
    before ? "alerts rules update" : "alerts rules create",
    [rule.name || "NAME"],
    {
      ...Object.fromEntries(changedOptions),
      ...(channelsChanged &&
        (channels.length > 0 ? { channel: channels } : { "any-channel": true })),
      ...(isOn !== (before?.enabled ?? true) && { [isOn ? "enable" : "disable"]: true }),
    },
  );
}

function ruleCliOptions(rule: AlertRule): Record<string, string> {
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

export function channelCliCommand(channel: AlertChannel, before?: AlertChannel): string {
  const isSame = channel.kind === before?.kind;
  const previous = isSame ? before.settings : {};
  const settings = Object.entries(channel.settings)
    .filter(([name, value]) => value !== previous[name])
    .map(
      ([name, value]) => `${name}=${isSettingPassedAsFile(channel.kind, name) ? "@FILE" : value}`,
    );
  const clearedSettings = Object.keys(previous).filter((name) => !(name in channel.settings));
  const isOn = channel.enabled ?? true;
  return wcdnCommand(
    before ? "alerts channels update" : "alerts channels create",
    [channel.name || "NAME", ...settings, ...clearedSettings.map((name) => `${name}=`)],
    {
      kind: isSame ? undefined : channel.kind,
      "min-severity": channel.least === (before?.least ?? "notice") ? undefined : channel.least,
      ...(isOn !== (before?.enabled ?? true) && { [isOn ? "enable" : "disable"]: true }),
    },
  );
}

/** Returns whether a setting is passed as a file. Chat and webhook URLs grant write access; PagerDuty's URL is public. */
function isSettingPassedAsFile(kind: string, name: string): boolean {
  return SETTINGS_PASSED_AS_FILES.includes(name) || (name === "url" && kind !== "pagerduty");
}

export function silenceCliCommand(values: NewSilence): string {
  return wcdnCommand("alerts silences create", values.allRules ? [] : [values.rule || "RULE"], {
    "all-rules": values.allRules,
    subject: values.subject,
    for: values.for,
    reason: values.reason || "TEXT",
  });
}
