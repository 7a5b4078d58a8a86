/** Placeholders for a query's loading, empty, forbidden and error states. */

import { ApiError } from "@wcdn/client";
import { CircleX, Lock, type LucideIcon, RotateCw } from "lucide-react";
import { type ReactNode, useContext, useEffect, useState } from "react";
import type { RequestError } from "@/api/calls";
import { selectTranslation } from "@/format/words";
import { Button } from "./button";
import { cn } from "./classes";
import { CopyableCommand } from "./copy";
import { RequestId } from "./error-notice";
import { HeadingLevel } from "./panel";

const words = selectTranslation({
  en: {
    loading: "Loading",
    retry: "Try again",
    forbidden: (resourceName: string) =>
      `Your API key does not have permission to view ${resourceName}`,
    failed: (resourceName: string) => `Could not load ${resourceName}`,
  },
});

interface QueryState<Data> {
  data: Data | undefined;
  error: RequestError | null;
  refetch: () => unknown;
}

interface Props<Data> {
  query: QueryState<Data>;
  /** The data's name in error messages, as in "Could not load the audit log". */
  resourceName: string;
  /** A loading placeholder of the same size as the data. Defaults to skeleton rows. */
  loading?: ReactNode;
  /** Returns an empty state to show instead of the data, or a falsy value if there is data to show. */
  empty?: (data: Data) => ReactNode;
  children: (data: Data) => ReactNode;
}

/** Renders a query's data, or the reason that there is none. Stale data stays visible if a refetch fails. */
export function QueryStateView<Data>({
  query,
  resourceName,
  loading,
  empty,
  children,
}: Props<Data>) {
  const { data, error, refetch } = query;
  if (data !== undefined) return empty?.(data) || children(data);
  if (error) return <LoadErrorNotice resourceName={resourceName} error={error} retry={refetch} />;
  return <DelayedReveal>{loading ?? <SkeletonRows />}</DelayedReveal>;
}

interface EmptyStateProps {
  icon: LucideIcon;
  title: string;
  tone?: "bad";
  children?: ReactNode;
  /** An action to get started. */
  actions?: ReactNode;
  /** The equivalent CLI command. */
  command?: string;
}

/** Shows an empty state that explains what would appear here, or which filter hides it. */
export function EmptyState({
  icon: Icon,
  title,
  tone,
  children,
  actions,
  command,
}: EmptyStateProps) {
  const Heading = useContext(HeadingLevel);
  return (
    <div className="grid grid-cols-[24px_minmax(0,1fr)] content-start justify-items-start gap-2 p-6 *:col-start-2 *:max-w-full max-sm:px-3 max-sm:py-4">
      <Icon
        aria-hidden
        className={cn(
          "col-start-1! row-start-1 mt-0.5",
          tone ? "text-destructive" : "text-muted-foreground",
        )}
      />
      <Heading className="row-start-1">{title}</Heading>
      {children && <div className="max-w-[60ch] text-muted-foreground">{children}</div>}
      {actions && <div className="mt-1 flex flex-wrap items-center gap-2">{actions}</div>}
      {command && <CopyableCommand>{command}</CopyableCommand>}
    </div>
  );
}

/** Shows what failed to load and why, with the request ID for finding it in the logs. */
export function LoadErrorNotice({
  resourceName,
  error,
  retry,
}: {
  resourceName: string;
  error: RequestError;
  retry: () => unknown;
}) {
  if (error instanceof ApiError && error.status === 403) {
    return (
      <EmptyState icon={Lock} title={words.forbidden(resourceName)}>
        {error.message}
      </EmptyState>
    );
  }
  const actions = (
    <Button kind="primary" onClick={() => retry()}>
      <RotateCw /> {words.retry}
    </Button>
  );
  return (
    <div role="alert">
      <EmptyState icon={CircleX} tone="bad" title={words.failed(resourceName)} actions={actions}>
        <p>{error.message}</p>
        <RequestId error={error} />
      </EmptyState>
    </div>
  );
}

/** Renders a loading placeholder with the size of the text that it replaces. */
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

export function SkeletonRows({ rows = 5 }: { rows?: number }) {
  const widths = ["w-40", "w-28", "w-48", "w-32", "w-36"];
  return (
    <div role="status" aria-label={words.loading}>
      {Array.from({ length: rows }, (_, row) => (
        <div
          // biome-ignore lint/suspicious/noArrayIndexKey: the rows are identical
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

/** Reserves space for its children, but hides them while a response may still be fast. */
function DelayedReveal({ children }: { children: ReactNode }) {
  return <div className={cn(!useIsSlow() && "invisible")}>{children}</div>;
}

/** Returns true from 200 ms after the component mounts. A placeholder that appears sooner would flicker. */
export function useIsSlow(): boolean {
  const [isSlow, setSlow] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setSlow(true), 200);
    return () => clearTimeout(timer);
  }, []);
  return isSlow;
}
