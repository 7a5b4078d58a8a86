/** Typed client for the WCDN REST API, for browsers and Node.js. */

export { Client, type Settings, type Taken } from "./client.js";
export { ApiError, Unreachable, UploadFailed, WaitTimeout } from "./errors.js";
export { OPERATIONS, type Operations } from "./generated/operations.js";
export type * from "./generated/schemas.js";
export type { LiveNode, LiveTraffic, NodeLoad } from "./live.js";
export type { Message } from "./messages.js";
export { type SignOptions, signUrl } from "./signing.js";
export type { UploadOptions, WaitOptions } from "./uploads.js";
