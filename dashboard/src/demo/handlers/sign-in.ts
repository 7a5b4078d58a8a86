/** Mock sign-in, which accepts any key. */

import type { MockHandlers } from "../control-plane";
import { handlers as overview } from "./overview";

export const handlers: MockHandlers = {
  signIn: () => overview.getCaller?.({}) ?? {},
};
