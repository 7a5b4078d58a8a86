/** Mock sign-in, which accepts any key. */

import type { MockHandlers } from "../control-plane";
import { answers as overview } from "./overview";

export const answers: MockHandlers = {
  signIn: () => overview.getCaller?.({}) ?? {},
};
