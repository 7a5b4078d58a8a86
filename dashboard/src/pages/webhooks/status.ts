/** Status line of the Webhooks page: whether deliveries are succeeding. */

import type { Webhook } from "@wcdn/client";
import { formatInlineName } from "@/format/escape";
import { formatDuration } from "@/format/times";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

export type WebhookState = "on" | "off" | "disabled" | "failing";

/** Returns a webhook's state: "off" if a user disabled it, and "disabled" if it was disabled automatically. */
export function getWebhookState({ enabled, disabledReason, failures }: Webhook): WebhookState {
  if (!enabled) return disabledReason ? "disabled" : "off";
  return failures > 0 ? "failing" : "on";
}

const { statusText } = words;

export function webhooksStatus(webhooks: readonly Webhook[], now = Date.now()): PageStatus {
  if (webhooks.length === 0) return { tone: "ok", summary: statusText.none };
  const getValue = (state: WebhookState) =>
    webhooks.filter((webhook) => getWebhookState(webhook) === state);
  const [disabled, failing] = [getValue("disabled"), getValue("failing")];
  const counts = (["on", "failing", "disabled", "off"] as const)
    .filter((state) => state === "on" || getValue(state).length > 0)
    .map((state) => statusText.counts[state](getValue(state).length));
  const summary = counts.join(", ");
  const [firstDisabled] = disabled;
  if (firstDisabled) {
    const { name, lastSuccessAt: at } = firstDisabled;
    const description = statusText.disabled(
      formatInlineName(name),
      at ? formatDuration(now - Date.parse(at)) : "",
    );
    const waiting =
      firstDisabled.waiting > 0 ? ` ${statusText.disabledWaiting(firstDisabled.waiting)}` : "";
    return { tone: "warn", summary, detail: description + waiting };
  }
  const [first] = failing;
  if (first) {
    const waiting = first.waiting > 0 ? ` ${statusText.waiting(first.waiting)}` : "";
    return {
      tone: "warn",
      summary,
      detail: statusText.failing(formatInlineName(first.name), first.failures) + waiting,
    };
  }
  return {
    tone: "ok",
    summary: getValue("on").length > 0 ? `${summary}, ${statusText.noneFailing}` : summary,
  };
}
