/** Mock health check of the control plane. */

import type { MockHandlers } from "../control-plane";

export const answers: MockHandlers = {
  health: () => ({ status: "serving", version: "0.1.0" }),
};
