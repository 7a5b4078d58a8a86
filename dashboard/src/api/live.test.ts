import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { type MockHandlers, mockControlPlane } from "@/demo/control-plane";
import { followEventLog, pauseLiveUpdates, resumeLiveUpdates, useLiveStatus } from "./live";
import { queryClient } from "./queries";
import { setApiFetch, signIn, signOut, useSession } from "./session";

/** Streams that are opened one after the other: what each of them sends before it ends, or why there is none. */
async function streams(...results: (string | Error | Response)[]) {
  const params: string[] = [];
  const responses: MockHandlers = {};
  const others = mockControlPlane(responses);
  setApiFetch(async (input, init) => {
    if (!String(input).includes("/live")) return others(input, init);
    params.push(String(input));
    const next = results.shift() ?? new Response(new ReadableStream());
    if (next instanceof Error) throw next;
    return next instanceof Response ? next : new Response(next);
  });
  await signIn("wcdn_test");
  return params;
}

const event = (id: string, kind: string) =>
  `id: ${id}\nevent: ${kind}\ndata: ${JSON.stringify({ kind, all: false, ids: [] })}\n\n`;

let handleClose: AbortController;
beforeEach(() => {
  vi.useFakeTimers();
  handleClose = new AbortController();
  useLiveStatus.setState({ state: "live", asOf: new Date(), missedEvents: 0 });
});
afterEach(() => {
  handleClose.abort();
  vi.useRealTimers();
  vi.restoreAllMocks();
});

describe("the log, followed", () => {
  it("goes on after the last event that was heard", async () => {
    const params = await streams(event("1:7", "begin") + event("1:8", "purge"));
    void followEventLog(handleClose.signal);
    await vi.advanceTimersByTimeAsync(2_000);
    expect(params).toEqual(["/api/v1/live", "/api/v1/live?after=1%3A8"]);
  });

  it("has asked for again what an event changes, once for many", async () => {
    await streams(event("1:7", "begin") + event("1:8", "pin") + event("1:9", "pin"));
    const staleOperations = vi.spyOn(queryClient, "invalidateQueries");
    void followEventLog(handleClose.signal);
    await vi.advanceTimersByTimeAsync(500);
    const pins = staleOperations.mock.calls.filter(
      ([filter]) => filter?.queryKey?.[0] === "listPins",
    );
    expect(pins.length).toBe(1);
  });

  it("says that it is not up to date once nobody answers for a while", async () => {
    await streams(...Array.from({ length: 20 }, () => new TypeError("no way there")));
    void followEventLog(handleClose.signal);
    await vi.advanceTimersByTimeAsync(100);
    expect(useLiveStatus.getState().state).toBe("reconnecting");
    await vi.advanceTimersByTimeAsync(90_000);
    expect(useLiveStatus.getState().state).toBe("stale");
  });

  it("counts what it misses while it is paused", async () => {
    await streams(event("1:7", "begin") + event("1:8", "pin") + event("1:9", "purge"));
    pauseLiveUpdates();
    void followEventLog(handleClose.signal);
    await vi.advanceTimersByTimeAsync(100);
    expect(useLiveStatus.getState()).toMatchObject({ state: "paused", missedEvents: 2 });
    resumeLiveUpdates();
    expect(useLiveStatus.getState()).toMatchObject({ state: "live", missedEvents: 0 });
  });

  it("ends with its key", async () => {
    await streams(new Response("{}", { status: 401 }));
    void followEventLog(handleClose.signal);
    await vi.advanceTimersByTimeAsync(100);
    expect(useSession.getState().key).toBeUndefined();
    signOut();
  });
});
