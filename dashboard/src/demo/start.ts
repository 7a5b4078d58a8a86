/** Starts the demo, which needs no sign-in and sends no network requests. */

import { setApiFetch, signIn } from "@/api/session";
import { mockControlPlane } from "./control-plane";

export async function startDemo(): Promise<void> {
  setApiFetch(mockControlPlane());
  await signIn("wcdn_demo");
}
