/** Shares the sign-in between open tabs of the same origin, without storing the API key permanently. */

import { getSignInLinkKey } from "./link-key";
import { getProviderResponse } from "./provider-response";
import { signIn, signOut, storedKey, useSession } from "./session";

export const SESSION_CHANNEL_NAME = "wcdn-session";

export type TabMessage =
  { type: "request"; id: number } | { type: "reply"; id: number; secret: string };

/**
 * Requests the API key from other tabs if this tab has none, replies to their requests, and follows their sign-outs.
 * Call it once when the page loads. Returns a function that stops sharing.
 */
export function shareSession(): () => void {
  const channel = new BroadcastChannel(SESSION_CHANNEL_NAME);
  const send = (message: TabMessage) => channel.postMessage(message);
  const isSignedIn = () => useSession.getState().key !== undefined;

  // A key in the link and a provider's response take priority. Replies count only until the first sign-in, so a tab never
  // changes identity unasked.
  const hasCredentials = getSignInLinkKey() || getProviderResponse() || storedKey();
  let requestId = hasCredentials ? undefined : Math.random();
  const unsubscribe = useSession.subscribe(({ key }) => {
    if (key) requestId = undefined;
  });

  let attempts = Promise.resolve();
  channel.onmessage = ({ data }: MessageEvent<TabMessage>) => {
    if (data.type === "request") {
      const secret = storedKey();
      if (secret && isSignedIn()) send({ type: "reply", id: data.id, secret });
      return;
    }
    // Try replies in turn, because another tab's key may have expired. If all fail, the sign-in form stays.
    attempts = attempts.then(async () => {
      if (data.id === requestId) await signIn(data.secret).catch(() => {});
    });
  };
  if (requestId !== undefined) send({ type: "request", id: requestId });

  const followSignOut = () => {
    if (isSignedIn() && !storedKey()) signOut();
  };
  // A page restored from the back/forward cache has missed its storage events.
  const events = ["storage", "pageshow"];
  for (const event of events) window.addEventListener(event, followSignOut);

  return () => {
    channel.close();
    unsubscribe();
    for (const event of events) window.removeEventListener(event, followSignOut);
  };
}
