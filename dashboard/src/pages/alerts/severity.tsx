/** Severity badge: an icon, colored for warning and critical. */

import { Info } from "lucide-react";
import { Badge } from "@/ui/badge";
import { words } from "./words";

export const SEVERITIES = ["notice", "warning", "critical"] as const;

export function SeverityBadge({ value }: { value: string }) {
  const name = words.severities[value] ?? value;
  if (value === "critical") return <Badge tone="bad">{name}</Badge>;
  if (value === "warning") return <Badge tone="warn">{name}</Badge>;
  return <Badge icon={Info}>{name}</Badge>;
}

/** Returns a severity's label without color, for places where no alert is firing. */
export const severityName = (value: string | undefined) =>
  words.severities[value ?? "warning"] ?? value ?? "";
