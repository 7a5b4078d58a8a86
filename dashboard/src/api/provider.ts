/** Signs a person in with the OpenID Connect provider. */

import { selectTranslation } from "@/format/words";
import { type ProviderResponse, storeSignInAttempt } from "./provider-response";
import { anonymousClient, signIn } from "./session";

const words = selectTranslation({
  en: {
    otherTab: "the sign-in was not started in this browser tab; start it again",
    providerError: (error: string) => `the provider returned the error ${error}`,
  },
});

/** Navigation that leaves the dashboard. Tests replace it, because jsdom cannot navigate. */
export const browser = { open: (url: string) => window.location.assign(url) };

export const currentPath = () => window.location.pathname + window.location.search;

/** Opens the provider's page. `role` is required only for a person who has several. */
export async function startProviderSignIn(role?: string): Promise<void> {
  const { url, secret } = await anonymousClient().call("startSignIn");
  storeSignInAttempt({ secret, returnPath: currentPath(), role });
  browser.open(url);
}

/** Signs in with the provider's response, or returns the roles from which the person must choose first. */
export async function finishProviderSignIn(response: ProviderResponse): Promise<string[]> {
  const { params, attempt } = response;
  // Checked first, so that a link cannot put its own error text on the page.
  if (!attempt) throw new Error(words.otherTab);
  if (params.has("error")) {
    const parts = [params.get("error"), params.get("error_description")].filter(Boolean);
    throw new Error(words.providerError(parts.join(": ")));
  }
  const { token, roles } = await anonymousClient().call("finishSignIn", {
    body: {
      secret: attempt.secret,
      code: params.get("code") ?? "",
      state: params.get("state") ?? "",
      ...(attempt.role && { role: attempt.role }),
    },
  });
  if (!token) return roles;
  await signIn(token);
  return [];
}
