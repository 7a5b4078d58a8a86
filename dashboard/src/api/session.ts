/** This tab's API key and its permissions. A session's token is stored and sent exactly like an API key. */

import { ApiError, Client, type Key, type Operations, type Session } from "@wcdn/client";
import { create } from "zustand";
import { selectTranslation } from "@/format/words";
import { toast } from "@/ui/toast";
import { Credential } from "./credential";
import { clearSignInLinkKey } from "./link-key";
import { rejectionCode } from "./permissions";
import { staggeredFetch } from "./staggered-fetch";
import { clearStoredKey, invalidateStoredKeys, storedKey, storeKey } from "./stored-key";

export { storedKey } from "./stored-key";

export type Operation = keyof Operations;

const words = selectTranslation({
  en: { revokeFailed: "You are signed out, but the session could not be revoked" },
});

interface SignInState {
  client: Client;
  /** The source of `client`'s secret. Undefined while signed out. */
  credential?: Credential | undefined;
  /** The API key's metadata. Undefined until the key is validated. */
  key: Key | undefined;
  /** Undefined if the user signed in with an API key. */
  session?: Session | undefined;
  /** Whether the tab was signed out because its session expired or was revoked. */
  hasSessionEnded?: boolean;
}

/** The `fetch` implementation for API calls. Demos and tests replace it with a mock. */
let fetchImpl = staggeredFetch;

export const useSession = create<SignInState>(() => ({ client: new Client(), key: undefined }));

/** Sets the `fetch` implementation for this tab's API calls. */
export function setApiFetch(replacement: typeof fetch): void {
  fetchImpl = replacement;
}

/** Returns a client for the operations that need no API key. */
export function anonymousClient(): Client {
  return new Client({ fetch: fetchImpl });
}

/**
 * Signs in with an API key, or throws the control plane's error. The `signIn` operation records the sign-in in the
 * audit log. A tab that restores its key uses `getCaller`.
 */
export async function signIn(
  secret: string,
  operation: "signIn" | "getCaller" = "getCaller",
): Promise<void> {
  const credential = new Credential(secret, fetchImpl);
  const { client } = credential;
  const { key, session } = await client.call(operation);
  if (!key) throw new Error("the control plane did not recognize the API key");
  storeKey(await credential.secret);
  clearSignInLinkKey();
  useSession.setState({ client, credential, key, session, hasSessionEnded: false });
}

/** Signs out this tab only, such as when its key is rejected. Other tabs may use a different key. */
export function signOut(): void {
  clearStoredKey();
  clearSignInLinkKey();
  useSession.setState({
    client: new Client(),
    credential: undefined,
    key: undefined,
    session: undefined,
  });
}

export function isSessionEnded(error: unknown): boolean {
  return error instanceof ApiError && error.code === "SESSION_ENDED";
}

/** Signs out this tab if the error says that its key or session is no longer valid. Returns whether it did. */
export function signOutIfRejected(error: unknown): boolean {
  if (!(error instanceof ApiError) || error.status !== 401) return false;
  // After the user signs out, requests that are still in flight fail in the same way.
  if (isSessionEnded(error) && storedKey()) useSession.setState({ hasSessionEnded: true });
  signOut();
  return true;
}

/** Signs out every tab, at the user's request, and revokes this tab's session if it has one. */
export function signOutAllTabs(): void {
  const { client, session } = useSession.getState();
  invalidateStoredKeys();
  signOut();
  if (!session) return;
  client.call("revokeSession", { id: "current" }).catch((error) => {
    if (!isSessionEnded(error)) toast.error(words.revokeFailed, error);
  });
}

/** Returns whether this tab's key may call an operation. The UI hides actions that it may not call. */
export function canCall(operation: Operation): boolean {
  return !rejectionCode(useSession.getState().key, operation);
}

/** Hook that returns whether this tab's key may call an operation. */
export function useCanCall(operation: Operation): boolean {
  return useSession(({ key }) => !rejectionCode(key, operation));
}
