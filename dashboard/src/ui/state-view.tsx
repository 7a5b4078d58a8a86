/** What stands where data will be, or would be: loading, empty, refused, failed. */

import { ApiError } from "@wcdn/client";
import { CircleX, Lock, type LucideIcon, RotateCw } from "lucide-react";
import { type ReactNode, useEffect, useState } from "react";
import type { Problem } from "@/api/calls";
import { translated } from "@/format/words";
import { Button } from "./button";
import { cn } from "./classes";
import { CopyLine } from "./copy";
import { RequestId } from "./refused";

const words = translated({
  en: {
    loading: "Loading",
    again: "Try again",
    refused: (what: string) => `Your API key does not have permission to view ${what}`,
    failed: (what: string) => `Could not load ${what}`,
  },
});

interface Query<Data> {
  data: Data | undefined;
  error: Problem | null;
  refetch: () => unknown;
}

interface Props<Data> {
  query: Query<Data>;
  /** What was to be read, as in "Could not load the audit log". */
  what: string;
  /** Of the size that the data will have; rows if left out. */
  loading?: ReactNode;
  /** Instead of the data, if this says that there is nothing. */
  empty?: (data: Data) => ReactNode;
  children: (data: Data) => ReactNode;
}

/** Shows what a call answered, or why there is nothing. Old data stays while new data fails. */
export function StateView<Data>({ query, what, loading, empty, children }: Props<Data>) {
  const { data, error, refetch } = query;
  if (data !== undefined) return empty?.(data) || children(data);
  if (error) return <Failed what={what} error={error} retry={refetch} />;
  return <Late>{loading ?? <RowsLoading />}</Late>;
}

interface BlankProps {
  icon: LucideIcon;
  title: string;
  tone?: "bad";
  children?: ReactNode;
  /** One way to begin. */
  actions?: ReactNode;
  /** The same in a shell. */
  line?: string;
}

/** Says what would be here and what it is good for, or which filter hides it. */
export function Blank({ icon: Shape, title, tone, children, actions, line }: BlankProps) {
  return (
    <div className="grid grid-cols-[24px_minmax(0,1fr)] content-start justify-items-start gap-2 p-6 *:col-start-2 *:max-w-full max-sm:px-3 max-sm:py-4">
      <Shape
        aria-hidden
        className={cn(
          "col-start-1! row-start-1 mt-0.5",
          tone ? "text-destructive" : "text-muted-foreground",
        )}
      />
      <h3 className="row-start-1">{title}</h3>
      {children && <div className="max-w-[60ch] text-muted-foreground">{children}</div>}
      {actions && <div className="mt-1 flex flex-wrap items-center gap-2">{actions}</div>}
      {line && <CopyLine>{line}</CopyLine>}
    </div>
  );
}

/** What failed, why, and the id by which somebody finds it in the logs. */
export function Failed({
  what,
  error,
  retry,
}: {
  what: string;
  error: Problem;
  retry: () => unknown;
}) {
  if (error instanceof ApiError && error.status === 403) {
    return (
      <Blank icon={Lock} title={words.refused(what)}>
        {error.message}
      </Blank>
    );
  }
  const actions = (
    <Button kind="main" onClick={() => retry()}>
      <RotateCw /> {words.again}
    </Button>
  );
  return (
    <div role="alert">
      <Blank icon={CircleX} tone="bad" title={words.failed(what)} actions={actions}>
        <p>{error.message}</p>
        <RequestId of={error} />
      </Blank>
    </div>
  );
}

/** A block in the place of words or figures, of their size. */
export function Skeleton({ className }: { className?: string }) {
  return (
    <span
      aria-hidden
      className={cn(
        "inline-block h-4 w-16 animate-breathe rounded-sm bg-muted align-middle",
        className,
      )}
    />
  );
}

export function RowsLoading({ rows = 5 }: { rows?: number }) {
  const widths = ["w-40", "w-28", "w-48", "w-32", "w-36"];
  return (
    <div role="status" aria-label={words.loading}>
      {Array.from({ length: rows }, (_, row) => (
        <div
          // biome-ignore lint/suspicious/noArrayIndexKey: they are all alike
          key={row}
          className="flex h-row items-center justify-between border-t px-4 first:border-t-0"
        >
          <Skeleton className={widths[row % widths.length]} />
          <Skeleton />
        </div>
      ))}
    </div>
  );
}

/** Nothing for a fifth of a second, in which most answers come: no flicker. The room is taken at once. */
function Late({ children }: { children: ReactNode }) {
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setLate(true), 200);
    return () => clearTimeout(timer);
  }, []);
  return <div className={cn(!isLate && "invisible")}>{children}</div>;
}
