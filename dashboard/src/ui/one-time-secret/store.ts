/** The secrets that the user has not acknowledged yet. They outlast a navigation and a sign-out. */

import type { ReactElement } from "react";
import { create } from "zustand";

/** Holds elements, not data, so that the initial page load needs no dialog code. */
export const useSecretDialogs = create<readonly ReactElement[]>(() => []);

/** Renders the dialog of the oldest unacknowledged secret. */
export function PendingSecret() {
  return useSecretDialogs((dialogs) => dialogs[0]);
}
