/** Status badge: an icon and a label, coloured only when there is a problem. */

import { Check, CircleX, type LucideIcon, TriangleAlert } from "lucide-react";
import type { ReactNode } from "react";
import { cn } from "./classes";

/** Severity: "ok" is muted, "warn" needs a look, and "bad" needs action. */
export type Tone = "ok" | "warn" | "bad";

const ICONS: Record<Tone, LucideIcon> = { ok: Check, warn: TriangleAlert, bad: CircleX };

interface Props {
  tone?: Tone;
  /** Overrides the tone's default icon. */
  icon?: LucideIcon;
  children: ReactNode;
  className?: string;
}

export function Badge({ tone = "ok", icon, children, className }: Props) {
  const Icon = icon ?? ICONS[tone];
  return (
    <span
      className={cn(
        "inline-flex items-center gap-[5px] align-top whitespace-nowrap",
        tone === "warn" && "font-semibold text-warn",
        tone === "bad" && "font-semibold text-destructive",
        className,
      )}
    >
      <Icon
        aria-hidden
        className={cn("size-3.5 stroke-2", tone === "ok" && "text-muted-foreground")}
      />
      {children}
    </span>
  );
}

/** Shows a label that is not a status, such as "pinned". */
export function Tag({ children }: { children: ReactNode }) {
  return (
    <span className="inline-block rounded-sm border px-[5px] text-xs whitespace-nowrap text-muted-foreground">
      {children}
    </span>
  );
}
