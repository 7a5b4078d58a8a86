/** Mock health check of the control plane. */

import type { MockHandlers } from "../control-plane";

export const handlers: MockHandlers = {
  health: () => ({ status: "serving", version: "0.1.0" }),
};
