/** Banner for a message that concerns the whole page. */

import { CircleX, Info, TriangleAlert } from "lucide-react";
import type { ReactNode } from "react";
import type { Tone } from "./badge";
import { cn } from "./classes";

const TONE_CLASSES = {
  ok: "bg-card [&>svg]:text-muted-foreground",
  warn: "border-warn-line bg-warn-soft [&>svg]:text-warn",
  bad: "border-destructive-line bg-destructive-soft [&>svg]:text-destructive",
};
const ICONS = { ok: Info, warn: TriangleAlert, bad: CircleX };

interface Props {
  tone?: Tone;
  children: ReactNode;
  action?: ReactNode;
}

export function Notice({ tone = "ok", children, action }: Props) {
  const Icon = ICONS[tone];
  return (
    <div
      role="status"
      className={cn(
        "grid grid-cols-[16px_minmax(0,1fr)_auto] items-center gap-2 rounded-md border px-3 py-2",
        TONE_CLASSES[tone],
      )}
    >
      <Icon aria-hidden className="mt-0.5 self-start" />
      <div>{children}</div>
      {action}
    </div>
  );
}
