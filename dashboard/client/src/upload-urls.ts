/** Resumable upload to an upload URL, which needs no API key. */

import { ApiError, Unreachable } from "./errors.js";
import { deadlineIn, isTransient, sleep } from "./uploads.js";

/** Options of `uploadToUrl`. */
export interface UrlUploadOptions {
  /** Called with the number of bytes that the control plane has saved. */
  onProgress?: ((sent: number, total: number) => void) | undefined;
  /** Bytes per request. The default is 8 MiB. */
  chunkBytes?: number | undefined;
  /** Seconds for which to retry without progress. The default is 300. */
  retryFor?: number | undefined;
  signal?: AbortSignal | undefined;
  /** Custom `fetch` implementation. Defaults to the global one. */
  fetch?: typeof fetch;
}

/** The file version that an upload URL created. */
export interface UrlUploadResult {
  id: string;
  /** The file's name in the vault. */
  name: string;
  version: number;
  size: number;
  contentType: string;
  /** The file's named URL. Null unless the vault is public. */
  url: string | null;
}

const MIN_RETRY_DELAY_MS = 250;
const MAX_RETRY_DELAY_MS = 5_000;

/**
 * Uploads a file to a URL from `Client.createUploadUrl`, and resumes after a dropped connection.
 *
 * @throws {ApiError} if the URL is invalid or used, or the file is rejected
 * @throws {Unreachable} if there is no progress for `retryFor` seconds
 */
export async function uploadToUrl(
  url: string,
  content: Blob,
  options: UrlUploadOptions = {},
): Promise<UrlUploadResult> {
  const { onProgress, chunkBytes = 8 << 20, retryFor = 300, signal } = options;
  if (!(content instanceof Blob)) throw new TypeError("the content must be a File or Blob");
  if (!(chunkBytes >= 1)) throw new RangeError(`chunkBytes is ${chunkBytes}; use at least 1`);
  const upload = new TusUpload(url, content, options);
  let saved = 0;
  let deadline: number | undefined;
  let delayMs = MIN_RETRY_DELAY_MS;
  while (true) {
    try {
      let offset = await upload.startOrResume();
      while (true) {
        if (offset > saved) {
          saved = offset;
          deadline = undefined;
          delayMs = MIN_RETRY_DELAY_MS;
        }
        onProgress?.(offset, content.size);
        if (offset >= content.size) return await upload.result();
        offset = await upload.append(offset, chunkBytes);
      }
    } catch (error) {
      signal?.throwIfAborted();
      deadline ??= deadlineIn(retryFor);
      if (!canResume(error) || performance.now() >= deadline) throw error;
      const retryAfter = error instanceof ApiError ? (error.retryAfter ?? 0) : 0;
      await sleep(Math.max(delayMs, retryAfter * 1_000), signal);
      delayMs = Math.min(delayMs * 2, MAX_RETRY_DELAY_MS);
    }
  }
}

function canResume(error: unknown): boolean {
  if (isTransient(error)) return true;
  if (!(error instanceof ApiError)) return false;
  return error.status === 423 || ["UPLOAD_OFFSET", "UPLOAD_BROKEN"].includes(error.code);
}

function throwUnreachable(cause: unknown): never {
  throw new Unreachable(cause);
}

/** The requests of one tus upload. */
class TusUpload {
  #location: string | undefined;

  constructor(
    readonly url: string,
    readonly content: Blob,
    readonly options: UrlUploadOptions,
  ) {}

  /** Returns the offset at which to continue. */
  async startOrResume(): Promise<number> {
    if (this.#location) return offsetOf(await this.#send("HEAD", this.#location));
    const headers = { "upload-length": String(this.content.size) };
    const response = await this.#send("POST", this.url, headers);
    // Only the last segment is used, because a proxy may serve the API under a path prefix.
    this.#location = `${this.url}/${response.headers.get("location")?.split("/").pop()}`;
    return 0;
  }

  /** Sends one chunk, and returns the next offset. */
  async append(offset: number, length: number): Promise<number> {
    const headers = {
      "content-type": "application/offset+octet-stream",
      "upload-offset": String(offset),
    };
    const chunk = this.content.slice(offset, offset + length);
    return offsetOf(await this.#send("PATCH", this.#location as string, headers, chunk));
  }

  async result(): Promise<UrlUploadResult> {
    const response = await this.#send("GET", this.url);
    return (await response.json().catch(throwUnreachable)).file;
  }

  async #send(method: string, url: string, extraHeaders = {}, body: Blob | null = null) {
    const { fetch: send = fetch, signal = null } = this.options;
    const headers = { "tus-resumable": "1.0.0", ...extraHeaders };
    const response = await send(url, { method, headers, body, signal }).catch(throwUnreachable);
    if (!response.ok) throw await ApiError.fromResponse(response);
    return response;
  }
}

function offsetOf(response: Response): number {
  const offset = Number.parseInt(response.headers.get("upload-offset") ?? "", 10);
  if (Number.isNaN(offset)) throw new TypeError("the response has no Upload-Offset header");
  return offset;
}
