/** Status line of the Alerts page: firing alerts, and whether any channel is set up. */

import type { Alert } from "@wcdn/client";
import { escapeInvisible } from "@/format/escape";
import { formatDuration, formatRelative } from "@/format/times";
import type { Tone } from "@/ui/badge";
import { words } from "./words";

export interface AlertsStatus {
  tone: Tone;
  summary: string;
  detail: string;
}

const { statusText } = words;

/** Summarizes the alerts. `channels` is the number of channels, or undefined if unknown. */
export function alertsStatus(
  alerts: readonly Alert[],
  channels: number | undefined,
  now = new Date(),
): AlertsStatus {
  const open = alerts.filter(({ endedAt }) => !endedAt);
  const unsilenced = open.filter(({ silenced }) => !silenced);
  const silenced = open.length - unsilenced.length;
  const noChannelsNote = channels === 0 && statusText.noChannels;
  const [first] = unsilenced;
  if (!first) {
    const endTimes = alerts.flatMap(({ endedAt }) => endedAt ?? []).sort();
    const last = endTimes.at(-1);
    const detail = [
      last && statusText.lastResolved(formatRelative(new Date(last), now)),
      noChannelsNote,
    ];
    return {
      tone: "ok",
      summary: silenced > 0 ? statusText.onlySilenced(silenced) : statusText.noneFiring,
      detail: detail.filter(Boolean).join(" "),
    };
  }
  const critical = unsilenced.filter(({ severity }) => severity === "critical").length;
  const startTimes = unsilenced.flatMap(({ beganAt }) => beganAt ?? []).sort();
  const since = startTimes[0] ? formatDuration(now.getTime() - Date.parse(startTimes[0])) : "";
  const detail = [
    critical > 0 && statusText.critical(critical),
    silenced > 0 && statusText.silenced(silenced),
    noChannelsNote,
  ];
  return {
    tone: critical > 0 ? "bad" : "warn",
    summary:
      unsilenced.length === 1
        ? statusText.oneFiring(escapeInvisible(first.summary))
        : statusText.manyFiring(unsilenced.length, since),
    detail: detail.filter(Boolean).join(" "),
  };
}
