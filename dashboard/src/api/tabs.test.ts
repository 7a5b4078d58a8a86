import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { mockControlPlane } from "@/demo/control-plane";
import { takeSignInLinkKey } from "./link-key";
import { setApiFetch, signIn, signOut, signOutAllTabs, storedKey, useSession } from "./session";
import { invalidateStoredKeys } from "./stored-key";
import { SESSION_CHANNEL_NAME, shareSession, type TabMessage } from "./tabs";

let otherTab: BroadcastChannel;
let received: TabMessage[];
let stop = () => {};

beforeEach(() => {
  signOut();
  const plane = mockControlPlane();
  setApiFetch(async (input, init) => {
    const isExpired = new Headers(init?.headers).get("x-api-key") === "wcdn_expired";
    return isExpired ? new Response("{}", { status: 401 }) : plane(input, init);
  });
  received = [];
  otherTab = new BroadcastChannel(SESSION_CHANNEL_NAME);
  otherTab.onmessage = ({ data }) => received.push(data);
});

afterEach(() => {
  stop();
  otherTab.close();
});

/** Starts sharing and returns the ID of the request that this tab sends. */
async function openTab(): Promise<number | undefined> {
  stop = shareSession();
  await vi.waitFor(() => expect(received).toHaveLength(1));
  return received.pop()?.id;
}

/** Sends a request from the other tab. Messages arrive in order, so the reply follows all earlier ones. */
async function expectOnlyReply(secret: string) {
  otherTab.postMessage({ type: "request", id: 7 });
  await vi.waitFor(() => expect(received).toEqual([{ type: "reply", id: 7, secret }]));
}

describe("sharing the sign-in", () => {
  it("signs in a new tab with the first valid key, and keeps it out of local storage", async () => {
    const id = await openTab();
    otherTab.postMessage({ type: "reply", id: -1, secret: "wcdn_unrequested" });
    for (const secret of ["wcdn_expired", "wcdn_first", "wcdn_second"]) {
      otherTab.postMessage({ type: "reply", id, secret });
    }
    await vi.waitFor(() => expect(storedKey()).toBe("wcdn_first"));
    await expectOnlyReply("wcdn_first");
    expect(JSON.stringify({ ...localStorage })).not.toContain("wcdn_");
  });

  it("prefers the key in a link, and passes it on to new tabs", async () => {
    window.history.replaceState(null, "", "/#key=wcdn_link");
    takeSignInLinkKey();
    stop = shareSession();
    await signIn("wcdn_link");
    await expectOnlyReply("wcdn_link");
  });

  it.each(["storage", "pageshow"])("follows another tab's sign-out on %s", async (event) => {
    await signIn("wcdn_mine");
    stop = shareSession();
    window.dispatchEvent(new Event(event));
    expect(useSession.getState().key).toBeDefined();
    invalidateStoredKeys();
    window.dispatchEvent(new Event(event));
    expect([useSession.getState().key, storedKey()]).toEqual([undefined, undefined]);
  });

  it("invalidates a restored tab's key after a sign-out, but not after a rejected key", async () => {
    await signIn("wcdn_mine");
    const saved = Object.entries({ ...sessionStorage });
    const restoreTab = () => {
      for (const [name, value] of saved) sessionStorage.setItem(name, value);
      return storedKey();
    };
    signOut();
    expect(restoreTab()).toBe("wcdn_mine");
    signOutAllTabs();
    expect(restoreTab()).toBeUndefined();
    await signIn("wcdn_next");
    expect(storedKey()).toBe("wcdn_next");
  });
});
