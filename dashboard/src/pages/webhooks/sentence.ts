/** The sentence of the page of webhooks: whether receivers get what they want. */

import type { Webhook } from "@wcdn/client";
import { span } from "@/format/times";
import { named } from "@/format/visible";
import type { Said } from "@/ui/page-header";
import { words } from "./words";

export type State = "on" | "off" | "disabled" | "failing";

/** Somebody switches one off; it is disabled by itself. */
export function stateOf({ enabled, disabledReason, failures }: Webhook): State {
  if (!enabled) return disabledReason ? "disabled" : "off";
  return failures > 0 ? "failing" : "on";
}

const { say } = words;

export function webhooksSaid(webhooks: readonly Webhook[], now = Date.now()): Said {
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
    const which = say.disabled(named(name), at ? span(now - Date.parse(at)) : "");
    const waiting = ended.waiting > 0 ? ` ${say.disabledWaiting(ended.waiting)}` : "";
    return { tone: "warn", sentence, detail: which + waiting };
  }
  const [first] = failing;
  if (first) {
    const waiting = first.waiting > 0 ? ` ${say.waiting(first.waiting)}` : "";
    return {
      tone: "warn",
      sentence,
      detail: say.failing(named(first.name), first.failures) + waiting,
    };
  }
  return { tone: "ok", sentence: of("on").length > 0 ? `${sentence}, ${say.well}` : sentence };
}
