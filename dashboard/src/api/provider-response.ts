/** The state of a sign-in with the OpenID Connect provider, kept in session storage while the browser is away. */

/** The path to which the provider returns the browser. */
const REDIRECT_PATH = "/sign-in";

const ATTEMPT_STORAGE_KEY = "wcdn-sign-in-attempt";
const RESPONSE_STORAGE_KEY = "wcdn-sign-in-response";

export interface SignInAttempt {
  /** The secret that ties the provider's response to this tab. */
  secret: string;
  /** The page to show afterwards, as a path with its query. */
  returnPath: string;
  role?: string | undefined;
}

export interface ProviderResponse {
  params: URLSearchParams;
  /** Undefined if the sign-in was not started in this tab. */
  attempt: SignInAttempt | undefined;
}

export function storeSignInAttempt(attempt: SignInAttempt): void {
  sessionStorage.setItem(ATTEMPT_STORAGE_KEY, JSON.stringify(attempt));
}

function readSignInAttempt(): SignInAttempt | undefined {
  const stored = sessionStorage.getItem(ATTEMPT_STORAGE_KEY);
  return stored ? JSON.parse(stored) : undefined;
}

/** Moves the provider's response from the URL to session storage, and restores the URL at which the sign-in started. */
export function takeProviderResponse(): void {
  const { origin, pathname, search } = window.location;
  if (pathname !== REDIRECT_PATH) return;
  const params = new URLSearchParams(search);
  if (params.has("code") || params.has("error"))
    sessionStorage.setItem(RESPONSE_STORAGE_KEY, search);
  // With the origin in front, a path such as //example.com stays local.
  const url = origin + (readSignInAttempt()?.returnPath ?? "/");
  window.history.replaceState(window.history.state, "", url);
}

/** Returns the provider's response, if it has not been used yet. */
export function getProviderResponse(): ProviderResponse | undefined {
  const search = sessionStorage.getItem(RESPONSE_STORAGE_KEY);
  return search ? { params: new URLSearchParams(search), attempt: readSignInAttempt() } : undefined;
}

export function clearProviderResponse(): void {
  sessionStorage.removeItem(RESPONSE_STORAGE_KEY);
  sessionStorage.removeItem(ATTEMPT_STORAGE_KEY);
}
