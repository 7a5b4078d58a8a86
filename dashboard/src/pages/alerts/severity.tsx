/** Severity badge: an icon, colored for warning and critical. */

import { Info } from "lucide-react";
import { Badge } from "@/ui/badge";
import { words } from "./words";

export const SEVERITIES = ["notice", "warning", "critical"] as const;

export function Severity({ of }: { of: string }) {
  const name = words.severities[of] ?? of;
  if (of === "critical") return <Badge tone="bad">{name}</Badge>;
  if (of === "warning") return <Badge tone="warn">{name}</Badge>;
  return <Badge icon={Info}>{name}</Badge>;
}

/** Returns a severity's label without color, for places where no alert is firing. */
export const severityName = (of: string | undefined) =>
  words.severities[of ?? "warning"] ?? of ?? "";
