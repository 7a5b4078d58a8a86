/** Mock sign-in, which accepts any key and any provider code. The only pending CLI login has the code BCDF-GHJK. */

import { MockApiError, type MockHandlers } from "../control-plane";
import { mockSession } from "../fixtures";
import { isoTimeAgo, MINUTE_MS } from "../scenario";
import { handlers as overview } from "./overview";

export const handlers: MockHandlers = {
  signIn: () => overview.getCaller?.({}) ?? {},
  getSignInOptions: () => ({ provider: "id.example.com", dashboardUrl: `${location.origin}/` }),
  // The demo has no provider, so it returns to the dashboard at once.
  startSignIn: () => ({ url: "/sign-in?code=demo&state=demo", secret: "demo-secret" }),
  finishSignIn: () => ({ token: "demo-token", session: mockSession(), roles: ["acme-developer"] }),
  getLogin: ({ id }) => {
    if (id !== "BCDF-GHJK")
      throw new MockApiError(404, "LOGIN_UNKNOWN", "the code is wrong or has expired");
    return { address: "203.0.113.7", expiresAt: isoTimeAgo(-10 * MINUTE_MS) };
  },
  approveLogin: () => undefined,
};
