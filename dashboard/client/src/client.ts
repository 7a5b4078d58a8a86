/** Calls API operations by name: `client.call("getBlob", { id })`. */

import type { CallArgs, RequestOptions } from "./calls.js";
import {
  type DeployOptions,
  type DeployResult,
  type DeployReviewOptions,
  deploy,
  estimateDeploy,
  reviewDeploy,
} from "./deploys.js";
import { ApiError, Unreachable } from "./errors.js";
import { OPERATIONS, type Operations } from "./generated/operations.js";
import type {
  CostEstimate,
  File,
  Link,
  NewLink,
  NewUploadUrl,
  ReviewedDeploy,
  ReviewedUpload,
  UploadUrl,
} from "./generated/schemas.js";
import { type Message, parseEvents } from "./messages.js";
import {
  checkNetwork,
  type FileTarget,
  type FolderTarget,
  filePath,
  folderPath,
  INVALID_SEGMENTS,
} from "./sign-targets.js";
import type { SiteFile } from "./site-files.js";
import { reviewUpload, type UploadReviewOptions, type VaultFile } from "./upload-review.js";
import { type UploadOptions, upload, type WaitOptions, waitForFile } from "./uploads.js";

/** Connection settings. */
export interface ClientOptions {
  /** Base URL of the control plane, such as "https://control.example.com". In a browser, it defaults to the page's origin. */
  url?: string;
  /** An API key. */
  key?: string | undefined;
  /** Custom `fetch` implementation. Defaults to the global one. */
  fetch?: typeof fetch;
}

/** Options of `signFile` and `signFolder`, such as `expiresIn`. */
export type LinkOptions = Omit<NewLink, "vault" | "path" | "covers">;

/** Parameters that are sent as headers, with their header names. */
const HEADERS: Record<string, string> = {
  idempotencyKey: "idempotency-key",
  ifMatch: "if-match",
  ifNoneMatch: "if-none-match",
  lastEventId: "last-event-id",
};

/** Client for the REST API of one control plane. */
export class Client {
  readonly #baseUrl: string;
  readonly #key: string | undefined;
  readonly #fetch: typeof fetch;

  constructor({ url = "", key, fetch: customFetch }: ClientOptions = {}) {
    this.#baseUrl = `${url.replace(/\/+$/, "")}/api/v1`;
    this.#key = key;
    this.#fetch = customFetch ?? ((...request) => fetch(...request));
  }

  /**
   * Calls an operation and returns its parsed JSON response.
   *
   * @throws {ApiError} if the control plane returns an error
   * @throws {Unreachable} if no response is received
   */
  async call<Name extends keyof Operations>(
    name: Name,
    ...[params, options]: CallArgs<Name>
  ): Promise<Operations[Name]["gives"]> {
    const response = await this.#send(name, params ?? {}, options);
    if (response.status === 204) return undefined as Operations[Name]["gives"];
    try {
      return await response.json();
    } catch (error) {
      throw toRequestError(error, options);
    }
  }

  /** Like `call`, but returns the raw `Response`, for reading headers such as `etag` or a body that is not JSON. */
  async callRaw<Name extends keyof Operations>(
    name: Name,
    ...[params, options]: CallArgs<Name>
  ): Promise<Response> {
    return this.#send(name, params ?? {}, options);
  }

  /** @deprecated Use {@link Client.callRaw}. */
  ask<Name extends keyof Operations>(name: Name, ...args: CallArgs<Name>): Promise<Response> {
    return this.callRaw(name, ...args);
  }

  /** Streams the server-sent events of `liveEvents` or `watchTraffic`. */
  async *listen<Name extends "liveEvents" | "watchTraffic">(
    name: Name,
    ...[params, options]: CallArgs<Name>
  ): AsyncGenerator<Message> {
    const response = await this.#send(name, params ?? {}, options);
    if (!response.body) return;
    try {
      yield* parseEvents(response.body);
    } catch (error) {
      throw toRequestError(error, options);
    }
  }

  /**
   * Uploads a file in one request. With `wait`, it resolves once Walrus has the file; see `waitForFile`.
   *
   * @param name the file's name in the vault, with its folders
   * @throws {TypeError} if `content` has another type, such as a stream or a promise
   * @throws {ApiError} "RISKS_NOT_ACCEPTED" if `allow` and `accept` do not name every risk of the file
   */
  upload(
    vault: string,
    content: Blob | ArrayBuffer | ArrayBufferView | string,
    name: string,
    options: UploadOptions = {},
  ): Promise<File> {
    return upload(this, vault, content, name, options);
  }

  /** Returns the risks of uploading these files. It sends their names and sizes, and the content of `_redirects` and `_headers`. */
  reviewUpload(
    vault: string,
    files: Iterable<VaultFile>,
    options: UploadReviewOptions = {},
  ): Promise<ReviewedUpload> {
    return reviewUpload(this, vault, files, options);
  }

  /**
   * Creates a signed URL for one file.
   *
   * @throws {TypeError} if `path` is missing or empty
   * @throws {RangeError} if `path` is a folder
   */
  async signFile(file: FileTarget & LinkOptions): Promise<Link> {
    checkNetwork(file.network);
    // A file needs no `covers`, which older control planes reject.
    return this.call("createLink", { body: { ...file, path: filePath(file.path) } });
  }

  /**
   * Creates a signed URL for every file below a folder, or with `wholeVault` for every file in the vault.
   *
   * @throws {TypeError} unless exactly one of `path` and `wholeVault` is set
   * @throws {RangeError} if `path` does not end with "/"
   */
  async signFolder({ wholeVault, ...folder }: FolderTarget & LinkOptions): Promise<Link> {
    checkNetwork(folder.network);
    const path = folderPath(folder.path, wholeVault);
    const covers = path === "" ? "vault" : "folder";
    return this.call("createLink", { body: { ...folder, path, covers } });
  }

  /**
   * Creates a URL to which a browser can upload one file without an API key; see `uploadToUrl`. If the control plane has
   * no `uploads.public_url`, the URL starts with this client's base URL.
   */
  async createUploadUrl(body: NewUploadUrl): Promise<UploadUrl & { url: string }> {
    const created = await this.call("createUploadUrl", { body });
    const origin = this.#baseUrl.slice(0, -"/api/v1".length);
    return { ...created, url: created.url ?? origin + created.path };
  }

  /**
   * Waits until Walrus stores a file and edges serve it, and returns the updated file. Transient errors are retried. Needs the
   * scope `files:read`.
   *
   * @throws {UploadFailed} if the file has failed or expired
   * @throws {WaitTimeout} if it is not served in time
   */
  waitForFile(file: File, options: WaitOptions = {}): Promise<File> {
    return waitForFile(this, file, options);
  }

  /**
   * Estimates the cost of `deploy`, without storing or buying anything. It also counts the files that the review skips.
   *
   * @param site the site's name, or null for a site that does not exist yet
   */
  estimateDeploy(
    site: string | null,
    files: Iterable<SiteFile>,
    options: Pick<DeployOptions, "signal"> = {},
  ): Promise<CostEstimate> {
    return estimateDeploy(this, site, files, options);
  }

  /** Returns the risks and warnings of `deploy`, without changing anything. If the API key can create sites, the site need not exist. */
  reviewDeploy(
    site: string,
    files: Iterable<SiteFile>,
    options: DeployReviewOptions = {},
  ): Promise<ReviewedDeploy> {
    return reviewDeploy(this, site, files, options);
  }

  /**
   * Deploys files to an existing site, and resolves once the edges serve them. Only content that the site lacks is
   * uploaded. Hidden files are skipped, except in `.well-known/`. Needs the scope `sites:deploy`, or
   * `sites:preview` for a preview.
   *
   * @throws {ApiError} "RISKS_NOT_ACCEPTED" before any upload, if `allow` and `accept` do not name every risk
   * @throws {ApiError} "DEPLOY_CONFLICT" if a newer deploy or a rollback has overtaken this one
   * @throws {TypeError} if a misplaced rule file, such as `_headers.txt`, has an access rule
   * @throws {DeployFailed} if the files cannot be stored, or are not stored in time
   */
  deploy(
    site: string,
    files: Iterable<SiteFile>,
    options: DeployOptions = {},
  ): Promise<DeployResult> {
    return deploy(this, site, files, options);
  }

  async #send(name: keyof Operations, params: object, options?: RequestOptions): Promise<Response> {
    const [method, path] = OPERATIONS[name];
    const { url, headers, body } = buildRequest(path, params);
    if (this.#key) headers.set("x-api-key", this.#key);
    const request = { method, headers, body: body ?? null, signal: options?.signal ?? null };
    let response: Response;
    try {
      response = await this.#fetch(this.#baseUrl + url, request);
    } catch (error) {
      throw toRequestError(error, options);
    }
    if (!response.ok) throw await ApiError.fromResponse(response);
    return response;
  }
}

/** Returns the original error if the caller aborted the request, and `Unreachable` otherwise. */
function toRequestError(error: unknown, options?: RequestOptions): unknown {
  return options?.signal?.aborted ? error : new Unreachable(error);
}

/** Distributes an operation's parameters over the path, query, headers and body. */
export function buildRequest(path: string, params: object) {
  checkPathParams(path, params);
  const query = new URLSearchParams();
  const headers = new Headers();
  let url = path;
  let body: string | FormData | undefined;
  for (const [name, value] of Object.entries(params)) {
    if (value === undefined || value === null) continue;
    const header = HEADERS[name];
    if (name === "body") {
      body = typeof value === "string" || value instanceof FormData ? value : JSON.stringify(value);
      if (typeof value === "string") headers.set("content-type", "text/plain");
      else if (!(value instanceof FormData)) headers.set("content-type", "application/json");
    } else if (header) headers.set(header, String(value));
    else if (url.includes(`{${name}}`)) {
      url = url.replace(`{${name}}`, () => encodeURIComponent(String(value)));
    } else query.set(name, String(value));
  }
  return { url: query.size > 0 ? `${url}?${query}` : url, headers, body };
}

/** Rejects a path parameter that would address another resource, such as the parent of the intended one. */
function checkPathParams(path: string, params: object): void {
  for (const [, name = ""] of path.matchAll(/\{(\w+)\}/g)) {
    const value: unknown = Reflect.get(params, name);
    if (INVALID_SEGMENTS.includes(String(value ?? ""))) {
      throw new TypeError(`${name} is ${JSON.stringify(value)}; pass a name or an ID for ${path}`);
    }
  }
}
