/** Starts the demo, which needs no sign-in and sends no network requests. */

import { clearProviderResponse, getProviderResponse } from "@/api/provider-response";
import { setApiFetch, signIn } from "@/api/session";
import { mockControlPlane } from "./control-plane";
import { mockPersonCaller } from "./fixtures";

export async function startDemo(): Promise<void> {
  // After a sign-in with the provider, the demo shows a person's view until the next reload.
  const isPerson = getProviderResponse() !== undefined;
  clearProviderResponse();
  setApiFetch(mockControlPlane(isPerson ? { getCaller: mockPersonCaller } : {}));
  await signIn("wcdn_demo");
}
