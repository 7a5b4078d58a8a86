/** Types for calling an API operation by name. */

import type { Operations } from "./generated/operations.js";

/** Options of a single request. */
export interface RequestOptions {
  /** Aborts the request. */
  signal?: AbortSignal | undefined;
}

/** Arguments after the operation name. The parameters are optional if none is required. */
export type CallArgs<Name extends keyof Operations> =
  Record<never, never> extends Operations[Name]["takes"]
    ? [params?: Operations[Name]["takes"], options?: RequestOptions]
    : [params: Operations[Name]["takes"], options?: RequestOptions];

/** The part of `Client` that the upload helpers use. */
export interface ApiCaller {
  call<Name extends keyof Operations>(
    name: Name,
    ...args: CallArgs<Name>
  ): Promise<Operations[Name]["gives"]>;
}
