/** This tab's API key and its permissions. */

import { Client, type Key, type Operations } from "@wcdn/client";
import { create } from "zustand";
import { clearSignInLinkKey } from "./link-key";
import { rejectionCode } from "./permissions";
import { staggeredFetch } from "./staggered-fetch";
import { clearStoredKey, invalidateStoredKeys, storeKey } from "./stored-key";

export { storedKey } from "./stored-key";

export type Operation = keyof Operations;

interface Session {
  client: Client;
  /** The API key's metadata. Undefined until the key is validated. */
  key: Key | undefined;
}

/** The `fetch` implementation for API calls. Demos and tests replace it with a mock. */
let fetchImpl = staggeredFetch;

export const useSession = create<Session>(() => ({ client: new Client(), key: undefined }));

/** Sets the `fetch` implementation for this tab's API calls. */
export function setApiFetch(replacement: typeof fetch): void {
  fetchImpl = replacement;
}

/**
 * Signs in with an API key, or throws the control plane's error. The `signIn` operation records the sign-in in the
 * audit log. A tab that restores its key, or receives a new secret for it, uses `getCaller`.
 */
export async function signIn(
  secret: string,
  operation: "signIn" | "getCaller" = "getCaller",
): Promise<void> {
  const client = new Client({ key: secret, fetch: fetchImpl });
  const { key } = await client.call(operation);
  if (!key) throw new Error("the control plane did not recognize the API key");
  storeKey(secret);
  clearSignInLinkKey();
  useSession.setState({ client, key });
}

/** Signs out this tab only, such as when its key is rejected. Other tabs may use a different key. */
export function signOut(): void {
  clearStoredKey();
  clearSignInLinkKey();
  useSession.setState({ client: new Client(), key: undefined });
}

/** Signs out every tab, at the user's request. */
export function signOutAllTabs(): void {
  invalidateStoredKeys();
  signOut();
}

/** Returns whether this tab's key may call an operation. The UI hides actions that it may not call. */
export function canCall(operation: Operation): boolean {
  return !rejectionCode(useSession.getState().key, operation);
}

/** Hook that returns whether this tab's key may call an operation. */
export function useCanCall(operation: Operation): boolean {
  return useSession(({ key }) => !rejectionCode(key, operation));
}
