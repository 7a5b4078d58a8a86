/** Polls a change's receipt until every node has applied the change. */

import { useQuery } from "@tanstack/react-query";
import type { NodeReceipt, Receipt } from "@wcdn/client";
import { callApi, type RequestError } from "@/api/calls";
import { useLiveStatus } from "@/api/live";

/** Initial poll interval. Most changes reach every node within one interval. */
const FAST_POLL_MS = 500;
/** Poll interval for a settled receipt, because unreachable nodes may come back. */
const SLOW_POLL_MS = 10_000;

/**
 * Returns a receipt query that all components share. Avoids `useApiQuery`, which would refetch every listed receipt after
 * each purge, although a complete receipt never changes.
 */
export function useReceipt(id: string | undefined) {
  const isLive = useLiveStatus((live) => live.state !== "paused");
  return useQuery<Receipt, RequestError>({
    queryKey: ["receipts", id],
    queryFn: ({ signal }) => callApi("getReceipt", { id: id ?? "" }, signal),
    enabled: id !== undefined,
    staleTime: ({ state }) => (state.data?.complete ? Number.POSITIVE_INFINITY : 0),
    refetchInterval: ({ state: { data, error } }) => {
      if (!isLive || error || data?.complete) return false;
      return data?.settled ? SLOW_POLL_MS : FAST_POLL_MS;
    },
  });
}

export function hasNodeAppliedChange({ state }: NodeReceipt): boolean {
  return state === "applied";
}

/** Returns the nodes that have not applied the change. */
export function unappliedNodes({ nodes }: Receipt): NodeReceipt[] {
  return nodes.filter((node) => !hasNodeAppliedChange(node));
}

/** Returns the longest time that a node took to apply the change, in microseconds, or null if none reported one. */
export function slowestApplyTimeUs({ nodes }: Receipt): number | null {
  const times = nodes.flatMap(({ appliedAfterUs }) => appliedAfterUs ?? []);
  return times.length > 0 ? Math.max(...times) : null;
}
