/** Status line of the Webhooks page: whether deliveries are succeeding. */

import type { Webhook } from "@wcdn/client";
import { inlineName } from "@/format/escape";
import { formatDuration } from "@/format/times";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

export type State = "on" | "off" | "disabled" | "failing";

/** Returns a webhook's state: "off" if a user disabled it, and "disabled" if it was disabled automatically. */
export function stateOf({ enabled, disabledReason, failures }: Webhook): State {
  if (!enabled) return disabledReason ? "disabled" : "off";
  return failures > 0 ? "failing" : "on";
}

const { say } = words;

export function webhooksStatus(webhooks: readonly Webhook[], now = Date.now()): PageStatus {
  if (webhooks.length === 0) return { tone: "ok", sentence: say.none };
  const of = (state: State) => webhooks.filter((it) => stateOf(it) === state);
  const [disabled, failing] = [of("disabled"), of("failing")];
  const counts = (["on", "failing", "disabled", "off"] as const)
    .filter((state) => state === "on" || of(state).length > 0)
    .map((state) => say.counts[state](of(state).length));
  const sentence = counts.join(", ");
  const [ended] = disabled;
  if (ended) {
    const { name, lastSuccessAt: at } = ended;
    const which = say.disabled(inlineName(name), at ? formatDuration(now - Date.parse(at)) : "");
    const waiting = ended.waiting > 0 ? ` ${say.disabledWaiting(ended.waiting)}` : "";
    return { tone: "warn", sentence, detail: which + waiting };
  }
  const [first] = failing;
  if (first) {
    const waiting = first.waiting > 0 ? ` ${say.waiting(first.waiting)}` : "";
    return {
      tone: "warn",
      sentence,
      detail: say.failing(inlineName(first.name), first.failures) + waiting,
    };
  }
  return { tone: "ok", sentence: of("on").length > 0 ? `${sentence}, ${say.well}` : sentence };
}
