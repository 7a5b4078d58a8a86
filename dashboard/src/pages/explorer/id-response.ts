/** The response that viewers get for a URL with an ID. It depends on the ID's vault, and on the edges' `content.only`. */

import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";

/** Explains a path such as `/cdn/ID`. Sends no request if `path` is undefined. */
export function useIdResponse(path: string | undefined) {
  const enabled = useCanCall("explainUrl") && path !== undefined;
  const options = { enabled, pollSeconds: 30, keepPrevious: false };
  const { data } = useApiQuery("explainUrl", { body: { url: path ?? "" } }, options);
  return { response: data, isRefused: data?.code === "NOT_SERVED_HERE" };
}
