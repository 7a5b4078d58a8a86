/** Status line of the Alerts page: firing alerts, and whether any channel is set up. */

import type { Alert } from "@wcdn/client";
import { escapeInvisible } from "@/format/escape";
import { formatDuration, formatRelative } from "@/format/times";
import type { Tone } from "@/ui/badge";
import { words } from "./words";

export interface AlertsStatus {
  tone: Tone;
  sentence: string;
  detail: string;
}

const { say } = words;

/** Summarizes the alerts. `channels` is the number of channels, or undefined if unknown. */
export function alertsStatus(
  alerts: readonly Alert[],
  channels: number | undefined,
  now = new Date(),
): AlertsStatus {
  const open = alerts.filter(({ endedAt }) => !endedAt);
  const loud = open.filter(({ silenced }) => !silenced);
  const silenced = open.length - loud.length;
  const nobody = channels === 0 && say.nobody;
  const [first] = loud;
  if (!first) {
    const ends = alerts.flatMap(({ endedAt }) => endedAt ?? []).sort();
    const last = ends.at(-1);
    const detail = [last && say.last(formatRelative(new Date(last), now)), nobody];
    return {
      tone: "ok",
      sentence: silenced > 0 ? say.onlySilenced(silenced) : say.nothing,
      detail: detail.filter(Boolean).join(" "),
    };
  }
  const critical = loud.filter(({ severity }) => severity === "critical").length;
  const begins = loud.flatMap(({ beganAt }) => beganAt ?? []).sort();
  const since = begins[0] ? formatDuration(now.getTime() - Date.parse(begins[0])) : "";
  const detail = [
    critical > 0 && say.critical(critical),
    silenced > 0 && say.silenced(silenced),
    nobody,
  ];
  return {
    tone: critical > 0 ? "bad" : "warn",
    sentence:
      loud.length === 1 ? say.one(escapeInvisible(first.summary)) : say.some(loud.length, since),
    detail: detail.filter(Boolean).join(" "),
  };
}
