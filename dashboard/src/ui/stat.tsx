/** Metric tiles, each with its change from the previous period and a link to details. */

import type { ReactNode } from "react";
import type { Quantity } from "@/format/numbers";
import { cn } from "./classes";
import { Sparkline } from "./spark";
import { Skeleton } from "./state-view";

interface Props {
  name: string;
  /** Undefined while loading. */
  value: Quantity | undefined;
  /** The change, such as "+7 %". */
  change?: ReactNode;
  /** The baseline of the change, such as "from 17.2 k/s". */
  baseline?: ReactNode;
  /** Whether the metric has worsened enough to need attention. */
  warn?: boolean;
  points?: readonly (number | null)[];
  past?: readonly (number | null)[];
  /** Wraps the title in a link to a details page: `(content) => <Link to="/analytics">{content}</Link>`. */
  link?: (content: ReactNode) => ReactNode;
}

export function StatTile({
  name,
  value,
  change,
  baseline,
  warn = false,
  points,
  past,
  link,
}: Props) {
  const title = <span className="text-xs text-muted-foreground">{name}</span>;
  return (
    <div className="relative grid min-w-0 content-start bg-card px-4 pt-3 shadow-[-1px_0_var(--border),0_-1px_var(--border)] focus-within:z-1 max-sm:px-3 [&_a]:after:absolute [&_a]:after:inset-0 [&:has(a):hover]:bg-muted/50">
      {link ? link(title) : title}
      <span className="text-2xl font-[550] tracking-[-0.02em] whitespace-nowrap">
        {value ? value.value : <Skeleton className="h-6 w-20" />}
        {value && (
          <small className="ml-[3px] text-sm font-normal tracking-normal text-muted-foreground">
            {value.unit}
          </small>
        )}
      </span>
      <span className="min-h-4 text-xs sm:truncate text-muted-foreground">
        <b className={cn("font-semibold text-foreground", warn && "text-warn")}>{change}</b>{" "}
        {baseline}
      </span>
      <div className="-mx-4 mt-1.5 min-h-1.5 max-sm:-mx-3">
        {points && <Sparkline points={points} past={past ?? []} className="h-7" />}
      </div>
    </div>
  );
}

/** Lays out a row of `StatTile` components. */
export function StatTileRow({ label, children }: { label: string; children: ReactNode }) {
  return (
    <section
      aria-label={label}
      className="grid grid-cols-2 overflow-hidden rounded-md border sm:grid-cols-3 sm:has-[>:nth-child(2):last-child]:grid-cols-2 sm:has-[>:nth-child(4):last-child]:grid-cols-4 min-[1281px]:grid-cols-[repeat(auto-fit,minmax(150px,1fr))]"
    >
      {children}
    </section>
  );
}
