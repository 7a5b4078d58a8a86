/** Components for detail views: a list of names and values, and a usage meter. */

import { Fragment, type ReactNode } from "react";
import { cn } from "./classes";

/** Lists names and values, omitting undefined values: `<DescriptionList items={[["Size", <FormattedByteSize value={n} />], …]} />`. */
export function DescriptionList({
  items,
}: {
  items: readonly (readonly [name: string, value: ReactNode])[];
}) {
  return (
    <dl className="grid grid-cols-[minmax(84px,max-content)_minmax(0,1fr)] gap-x-4 gap-y-1.5">
      {items
        .filter(([, value]) => value !== undefined)
        .map(([name, value]) => (
          <Fragment key={name}>
            <dt className="text-muted-foreground">{name}</dt>
            <dd className="min-w-0 break-words">{value}</dd>
          </Fragment>
        ))}
    </dl>
  );
}

interface MeterProps {
  /** The meter's accessible name. */
  label: string;
  value: number;
  max: number;
  tone?: "ok" | "warn" | "bad";
  className?: string;
}

export function Meter({ label, value, max, tone = "ok", className }: MeterProps) {
  const ratio = max > 0 ? Math.min(1, value / max) : 0;
  const fill = { ok: "bg-chart-1", warn: "bg-warn-line", bad: "bg-destructive-line" }[tone];
  return (
    // biome-ignore lint/a11y/useSemanticElements: a native <meter> cannot be styled this way
    <div
      role="meter"
      aria-label={label}
      aria-valuenow={Math.round(ratio * 100)}
      aria-valuemin={0}
      aria-valuemax={100}
      className={cn("h-1.5 overflow-hidden rounded-[3px] bg-muted", className)}
    >
      <div className={cn("h-full", fill)} style={{ width: `${ratio * 100}%` }} />
    </div>
  );
}
