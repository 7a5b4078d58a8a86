/** Live updates: the tab's event stream, and whether the displayed data is current. */

import { ApiError, type LogEvent, Unreachable } from "@wcdn/client";
import { create } from "zustand";
import { invalidateOperations, queryClient } from "./queries";
import { canCall, type Operation, signOutIfRejected, useSession } from "./session";

export interface LiveConnectionStatus {
  state: "live" | "paused" | "reconnecting" | "stale";
  /** Time at which the data was last known to be current. */
  asOf: Date;
  /** Time of the next attempt, while reconnecting. */
  retryAt: Date | undefined;
  /** Number of events received while paused. */
  missedEvents: number;
}

/** Time without a connection after which the data counts as stale. */
const STALE_AFTER_DISCONNECT_MS = 30_000;

/** Window in which events are batched into one refresh. */
const EVENT_BATCH_WINDOW_MS = 250;

/** Operations whose cached responses each kind of event invalidates. */
const INVALIDATED_BY_EVENT: Record<string, Operation[]> = {
  purge: ["listEvents", "listAudit", "getReceipt", "getBlob", "explain"],
  block: ["listEvents", "listBlocks", "getReceipt", "getBlob", "explain", "explainUrl"],
  unblock: ["listEvents", "listBlocks", "getReceipt", "getBlob", "explain", "explainUrl"],
  pin: ["listEvents", "listPins", "getPin", "getReceipt", "getBlob", "explain"],
  unpin: ["listEvents", "listPins", "getPin", "getReceipt", "getBlob", "explain"],
  origins: ["listEvents", "getOrigins", "getOriginHealth"],
  key: ["listEvents", "listKeys", "getKey"],
  certified: ["listEvents", "listFiles", "getFile", "listVersions"],
  names: ["listEvents", "listFiles", "getFile", "listVaults", "getVault", "listSites"],
};

export const useLiveStatus = create<LiveConnectionStatus>(() => ({
  state: "live",
  asOf: new Date(),
  retryAt: undefined,
  missedEvents: 0,
}));

/** Skips the rest of the reconnect backoff. */
let skipBackoff = () => {};

export function pauseLiveUpdates(): void {
  useLiveStatus.setState({ state: "paused", missedEvents: 0 });
}

/** Resumes paused updates, or reconnects immediately. */
export function resumeLiveUpdates(): void {
  const { state } = useLiveStatus.getState();
  if (state === "paused") {
    useLiveStatus.setState({ state: "live", asOf: new Date(), missedEvents: 0 });
    void queryClient.invalidateQueries();
  } else skipBackoff();
}

/** Follows the event log until aborted, and invalidates the queries that each event affects. */
export async function followEventLog(signal: AbortSignal): Promise<void> {
  if (!canCall("liveEvents")) return trackConnectionByPolling(signal);
  const pending = new Set<Operation>();
  let after = "";
  let failures = 0;
  while (!signal.aborted) {
    let isConnected = false;
    try {
      const { client } = useSession.getState();
      for await (const message of client.listen("liveEvents", after ? { after } : {}, { signal })) {
        failures = 0;
        if (!isConnected) markConnected();
        isConnected = true;
        if (message.event === "end") break;
        if (message.id) after = message.id;
        handleEvent(JSON.parse(message.data), pending);
      }
    } catch (error) {
      if (signOutIfRejected(error)) return;
      // The log no longer holds our position. Restart from its head and refetch everything.
      if (error instanceof ApiError && error.status === 410) {
        after = "";
        void queryClient.invalidateQueries();
      }
    }
    if (signal.aborted) return;
    if (isConnected) useLiveStatus.setState({ asOf: new Date() });
    await waitToReconnect(failures++, signal);
  }
}

/** Derives the connection state from polling results, for keys that may not read the event log. */
function trackConnectionByPolling(signal: AbortSignal): void {
  const stop = queryClient.getQueryCache().subscribe(({ type, query }) => {
    if (type !== "updated" || query.state.fetchStatus !== "idle") return;
    if (query.state.error instanceof Unreachable) {
      const { state } = useLiveStatus.getState();
      if (state === "live") useLiveStatus.setState({ state: "stale" });
    } else {
      markConnected();
      useLiveStatus.setState({ asOf: new Date() });
    }
  });
  signal.addEventListener("abort", stop, { once: true });
}

function markConnected(): void {
  const { state } = useLiveStatus.getState();
  if (state === "reconnecting" || state === "stale") void queryClient.invalidateQueries();
  useLiveStatus.setState({ retryAt: undefined, state: state === "paused" ? "paused" : "live" });
}

/** Queues the operations that an event invalidates, and refetches them as one batch after a short delay. */
function handleEvent({ kind }: LogEvent, pending: Set<Operation>): void {
  const { state, missedEvents } = useLiveStatus.getState();
  const staleOperations = INVALIDATED_BY_EVENT[kind];
  if (!staleOperations) return;
  if (state === "paused") {
    useLiveStatus.setState({ missedEvents: missedEvents + 1 });
    return;
  }
  if (pending.size === 0) {
    setTimeout(() => {
      void invalidateOperations(pending);
      pending.clear();
    }, EVENT_BATCH_WINDOW_MS);
  }
  for (const name of staleOperations) pending.add(name);
}

/** Waits before reconnecting, with jittered exponential backoff from 1 s to 30 s. */
async function waitToReconnect(failures: number, signal: AbortSignal): Promise<void> {
  const delayMs = Math.min(30_000, 1_000 * 2 ** failures) * (0.75 + Math.random() / 2);
  const { state, asOf } = useLiveStatus.getState();
  const isStale = Date.now() - asOf.getTime() > STALE_AFTER_DISCONNECT_MS;
  const retryAt = new Date(Date.now() + delayMs);
  if (state === "paused") useLiveStatus.setState({ retryAt });
  else useLiveStatus.setState({ state: isStale ? "stale" : "reconnecting", retryAt });
  await new Promise<void>((resolve) => {
    const timer = setTimeout(resolve, delayMs);
    skipBackoff = () => {
      clearTimeout(timer);
      resolve();
    };
    signal.addEventListener("abort", skipBackoff, { once: true });
  });
}
