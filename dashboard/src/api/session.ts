/** The API key by which this tab asks, and what it may. */

import { Client, type Key, OPERATIONS, type Operations } from "@wcdn/client";
import { create } from "zustand";
import { forgetKey, invalidateKeptKeys, keepKey } from "./kept-key";
import { forgetLinkKey } from "./link-key";
import { oneByOne } from "./one-by-one";
import { has } from "./scopes";

export { keptKey } from "./kept-key";

export type Operation = keyof Operations;

interface Session {
  client: Client;
  /** What is known of the key; undefined until it was found to be good. */
  key: Key | undefined;
}

/** Where calls go: a stand-in in demos and tests. */
let use = oneByOne;

export const useSession = create<Session>(() => ({ client: new Client(), key: undefined }));

/** Has all calls of the tab go there instead. */
export function callInstead(instead: typeof fetch): void {
  use = instead;
}

/**
 * Goes on with this key if it is good, and throws what the control plane says if not. Asked by `signIn`, it writes down
 * that a person signed in; a tab that had the key before, or gets another text of it, asks by `getCaller`.
 */
export async function signIn(
  text: string,
  by: "signIn" | "getCaller" = "getCaller",
): Promise<void> {
  const client = new Client({ key: text, fetch: use });
  const { key } = await client.call(by);
  if (!key) throw new Error("the control plane did not recognize the API key");
  keepKey(text);
  forgetLinkKey();
  useSession.setState({ client, key });
}

/** Signs out this tab only, such as when its key is rejected. Other tabs may use a different key. */
export function signOut(): void {
  forgetKey();
  forgetLinkKey();
  useSession.setState({ client: new Client(), key: undefined });
}

/** Signs out every tab, at the user's request. */
export function signOutAllTabs(): void {
  invalidateKeptKeys();
  signOut();
}

/** Whether a key with these scopes may make a call: one of those that it names is enough. */
export function admits(scopes: readonly string[], operation: Operation): boolean {
  const [, , needed] = OPERATIONS[operation];
  return needed.length === 0 || needed.some((scope) => has(scopes, scope));
}

/** Whether the key of this tab may make a call. What it may not do is not offered. */
export function may(operation: Operation): boolean {
  return admits(useSession.getState().key?.scopes ?? [], operation);
}

/** The same, for components. */
export function useMay(operation: Operation): boolean {
  return useSession(({ key }) => admits(key?.scopes ?? [], operation));
}
