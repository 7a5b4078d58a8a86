/** Status badges for webhooks and their deliveries. */

import { Send } from "lucide-react";
import { Badge } from "@/ui/badge";
import type { WebhookState } from "./status";
import { words } from "./words";

export function WebhookStateBadge({ state }: { state: WebhookState }) {
  if (state === "off") return <span className="text-muted-foreground">{words.states.off}</span>;
  return <Badge tone={state === "on" ? "ok" : "warn"}>{words.states[state]}</Badge>;
}

/** Shows a delivery's state. An unknown state from a newer control plane is shown verbatim. */
export function DeliveryStateBadge({ value }: { value: string }) {
  const icon = value === "waiting" ? Send : undefined;
  return (
    <Badge tone={value === "failed" ? "warn" : "ok"} {...(icon && { icon })}>
      {words.deliveries.states[value as keyof typeof words.deliveries.states] ?? value}
    </Badge>
  );
}
