/** Text of the page that approves a CLI login. */

import { selectTranslation } from "@/format/words";

export const words = selectTranslation({
  en: {
    title: "Approve a CLI login",
    summary: "Enter the code that wcdn login --sso printed in your terminal",
    code: "Code",
    codeHint: "The code has eight letters, such as BCDF-GHJK.",
    next: "Continue",
    address: "Requested from",
    unknownAddress: "Unknown IP address",
    role: "Role",
    sessionExpires: "Session expires",
    warning:
      "Approve only a login that you started yourself. If someone sent you this code, deny it: they would get your access.",
    approve: "Approve login",
    deny: "Deny login",
    approved: "Login approved",
    approvedDetail: "You can return to your terminal.",
    denied: "Login denied",
    deniedDetail: "The code can no longer be used.",
    needsSession: "An API key cannot approve a login",
    needsSessionDetail:
      "Sign in with your identity provider first. If this network has none, run wcdn login without --sso and enter an API key.",
  },
});
