/** Typed client for the WCDN REST API, for browsers and Node.js. */

import type { CallArgs } from "./calls.js";
import type { ClientOptions } from "./client.js";
import type { Operations } from "./generated/operations.js";

export type { CallArgs } from "./calls.js";
export { Client, type ClientOptions, type LinkOptions } from "./client.js";
export type {
  DeployOptions,
  DeployProgress,
  DeployResult,
  DeployReviewOptions,
} from "./deploys.js";
export { ApiError, DeployFailed, Unreachable, UploadFailed, WaitTimeout } from "./errors.js";
export { OPERATIONS, type Operations } from "./generated/operations.js";
export type * from "./generated/schemas.js";
export type { LiveNode, LiveTraffic, NodeLoad } from "./live.js";
export type { Message } from "./messages.js";
export type { FileTarget, FolderTarget } from "./sign-targets.js";
export { type SignOptions, signFileOffline, signFolderOffline } from "./signing.js";
export { CONFIG_FILES, isSkippedAsHidden, type SiteFile } from "./site-files.js";
export type { UploadReviewOptions, VaultFile } from "./upload-review.js";
export { type UrlUploadOptions, type UrlUploadResult, uploadToUrl } from "./upload-urls.js";
export type { UploadOptions, WaitOptions } from "./uploads.js";

/** @deprecated Use {@link ClientOptions}. */
export type Settings = ClientOptions;

/** @deprecated Use {@link CallArgs}. */
export type Taken<Name extends keyof Operations> = CallArgs<Name>;
