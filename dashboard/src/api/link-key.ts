/**
 * The API key passed in a sign-in link: `http://…/#key=…`.
 *
 * Browsers never send the URL fragment to a server, but keep it in the address bar and the history until it is
 * removed.
 */

/** Session storage entry that holds the link's key until sign-in succeeds or the key is rejected. */
const STORAGE_KEY = "wcdn-key-of-link";

/** Moves the API key from the URL fragment to session storage. Returns whether there was one. */
export function takeSignInLinkKey(): boolean {
  const [address, fragment] = window.location.href.split(/#(.*)/s);
  const key = new URLSearchParams(fragment).get("key")?.trim();
  if (key === undefined) return false;
  window.history.replaceState(window.history.state, "", address);
  if (key) sessionStorage.setItem(STORAGE_KEY, key);
  return key !== "";
}

/** Returns the API key from a sign-in link, if it has not been used yet. */
export function getSignInLinkKey(): string | undefined {
  return sessionStorage.getItem(STORAGE_KEY) ?? undefined;
}

/**
 * Returns whether a link may sign in automatically, as the one from `make run` does. On other hosts the user must
 * confirm, or an attacker's link could make them upload to the attacker's account.
 */
export function isAutoSignInHost(host = window.location.hostname): boolean {
  return host === "localhost" || host === "[::1]" || /^127(\.\d+){3}$/.test(host);
}

export function clearSignInLinkKey(): void {
  sessionStorage.removeItem(STORAGE_KEY);
}
