/** Status badges for webhooks and their deliveries. */

import { Send } from "lucide-react";
import { Badge } from "@/ui/badge";
import type { State } from "./status";
import { words } from "./words";

export function StateBadge({ of }: { of: State }) {
  if (of === "off") return <span className="text-muted-foreground">{words.states.off}</span>;
  return <Badge tone={of === "on" ? "ok" : "warn"}>{words.states[of]}</Badge>;
}

/** Shows a delivery's state. An unknown state from a newer control plane is shown verbatim. */
export function ProgressBadge({ of }: { of: string }) {
  const icon = of === "waiting" ? Send : undefined;
  return (
    <Badge tone={of === "failed" ? "warn" : "ok"} {...(icon && { icon })}>
      {words.deliveries.states[of as keyof typeof words.deliveries.states] ?? of}
    </Badge>
  );
}
