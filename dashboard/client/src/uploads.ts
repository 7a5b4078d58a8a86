/** Uploading a file, and waiting until edges serve it. */

import type { ApiCaller } from "./calls.js";
import { ApiError, Unreachable, UploadFailed, WaitTimeout } from "./errors.js";
import type { File } from "./generated/schemas.js";

/** Options of `Client.waitForFile`. */
export interface WaitOptions {
  /** Seconds until `WaitTimeout` is thrown. The default is 300. */
  timeout?: number | undefined;
  signal?: AbortSignal | undefined;
}

/** Options of `Client.upload`. */
export interface UploadOptions {
  tags?: readonly string[] | undefined;
  /** Number of Walrus epochs to store the file for. Defaults to the vault's setting. */
  epochs?: number | undefined;
  /** MIME type. Defaults to the type of the `Blob`, or else is guessed from the name's extension. */
  contentType?: string | undefined;
  /** Response headers for the file's named and signed URLs, such as `Cache-Control`. */
  headers?: Readonly<Record<string, string>> | undefined;
  /** Number of files that you upload to the vault after this one. The batch stays open for them, and 0 closes it. */
  remainingFiles?: number | undefined;
  /** Files or folders whose risks are accepted, such as a name that looks like a secret. */
  allow?: readonly string[] | undefined;
  /** Kinds of other risks that are accepted. For an upload, the only one is "unsupported-rule". */
  accept?: readonly string[] | undefined;
  /** Wait up to this many seconds until Walrus has the file. By default the upload does not wait. */
  wait?: number | undefined;
  signal?: AbortSignal | undefined;
}

/** Maximum duration of one long-poll request to the control plane. */
const MAX_WAIT_MS = 25_000;

/** Delay between requests, in case the control plane responds early. */
const POLL_DELAY_MS = 500;

/** Implements `Client.upload`. */
export async function upload(
  client: ApiCaller,
  vault: string,
  content: Blob | ArrayBuffer | ArrayBufferView | string,
  name: string,
  { tags = [], headers = {}, allow = [], accept = [], ...options }: UploadOptions,
): Promise<File> {
  const { epochs, contentType, remainingFiles, wait, signal } = options;
  checkContent(content);
  if (typeof name !== "string" || name === "") {
    throw new TypeError("the file name is missing; call upload(vault, content, name)");
  }
  const body = new FormData();
  body.append("vault", vault);
  for (const tag of tags) body.append("tag", tag);
  if (epochs !== undefined) body.append("epochs", String(epochs));
  for (const header of Object.entries(headers)) body.append("header", header.join(": "));
  if (remainingFiles !== undefined) body.append("remainingFiles", String(remainingFiles));
  for (const path of allow) body.append("allow", path);
  for (const kind of accept) body.append("accept", kind);
  const type = contentType ?? (content instanceof Blob ? content.type : "");
  body.append("file", new Blob([content as Blob], { type }), name);
  const deadline = wait === undefined ? undefined : deadlineIn(wait);
  const params = deadline === undefined ? { body } : { body, wait: serverWait(deadline) };
  const file = (await client.call("uploadFiles", params, { signal })).files[0] as File;
  if (deadline === undefined || isServed(file)) return file;
  const timeout = Math.max(0, deadline - performance.now()) / 1_000;
  return waitForFile(client, file, { timeout, signal });
}

/** Implements `Client.waitForFile`. */
export async function waitForFile(
  client: ApiCaller,
  first: File,
  { timeout = 300, signal }: WaitOptions,
): Promise<File> {
  const deadline = deadlineIn(timeout);
  let file = first;
  while (true) {
    let delayMs = POLL_DELAY_MS;
    let cause: unknown;
    try {
      file = await client.call("getFile", { id: file.id, wait: serverWait(deadline) }, { signal });
      if (isServed(file)) return file;
    } catch (error) {
      if (!isTransient(error)) throw error;
      if (error instanceof ApiError) delayMs = Math.max(delayMs, (error.retryAfter ?? 0) * 1_000);
      cause = error;
    }
    const remainingMs = deadline - performance.now();
    if (remainingMs <= 0) throw new WaitTimeout(file, cause);
    await sleep(Math.min(delayMs, remainingMs), signal);
  }
}

/** Rejects values that the `Blob` constructor would turn into text such as "[object Promise]". */
export function checkContent(content: unknown): void {
  if (typeof content === "string" || content instanceof Blob || ArrayBuffer.isView(content)) return;
  // Unlike `instanceof`, the tag also matches an ArrayBuffer from another realm.
  const type = Object.prototype.toString.call(content).slice("[object ".length, -1);
  if (type === "ArrayBuffer") return;
  throw new TypeError(
    `cannot upload content of type ${type}; pass a Blob, ArrayBuffer, typed array, DataView or string ` +
      "(await a promise, or read a stream into a Blob, first)",
  );
}

function isServed(file: File): boolean {
  if (file.status === "failed" || file.status === "expired") throw new UploadFailed(file);
  if (file.status !== "certified") return false;
  // A split file has no blob URLs.
  const urls = file.split ? file.urlsByName : file.urls;
  return Object.keys(urls).every((region) => file.served.includes(region));
}

export function isTransient(error: unknown): boolean {
  if (error instanceof Unreachable) return true;
  return error instanceof ApiError && [429, 502, 503, 504].includes(error.status);
}

export function deadlineIn(seconds: number): number {
  if (typeof seconds !== "number" || !(seconds >= 0)) {
    throw new RangeError(`the time to wait is ${seconds}; use a number of seconds`);
  }
  return performance.now() + seconds * 1_000;
}

export function serverWait(deadline: number): string {
  return `${Math.ceil(Math.max(1, Math.min(MAX_WAIT_MS, deadline - performance.now())))}ms`;
}

/** Resolves early on abort; the next request then rejects. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal?.addEventListener("abort", end);
  });
}
