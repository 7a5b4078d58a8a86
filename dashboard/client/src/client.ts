/** Calls by their names: `client.call("getBlob", { id })`. */

import { ApiError, Unreachable } from "./errors.js";
import { OPERATIONS, type Operations } from "./generated/operations.js";
import type { File } from "./generated/schemas.js";
import { type Message, messages } from "./messages.js";
import { type UploadOptions, upload, type WaitOptions, waitForFile } from "./uploads.js";

/** Whom to ask, and as whom. */
export interface Settings {
  /** Of the control plane, such as "https://control.example.com"; in a browser, that of the page if left out. */
  url?: string;
  /** An API key. */
  key?: string | undefined;
  /** Instead of the one that is there. */
  fetch?: typeof fetch;
}

export interface Options {
  signal?: AbortSignal | undefined;
}

/** What follows the name of a call. Where nothing has to be said, it can be left out. */
export type Taken<Name extends keyof Operations> =
  Record<never, never> extends Operations[Name]["takes"]
    ? [takes?: Operations[Name]["takes"], options?: Options]
    : [takes: Operations[Name]["takes"], options?: Options];

/** What goes into a header, and its name there. */
const HEADERS: Record<string, string> = {
  idempotencyKey: "idempotency-key",
  ifMatch: "if-match",
  ifNoneMatch: "if-none-match",
  lastEventId: "last-event-id",
};

export class Client {
  readonly #home: string;
  readonly #key: string | undefined;
  readonly #fetch: typeof fetch;

  constructor({ url = "", key, fetch: use }: Settings = {}) {
    this.#home = `${url.replace(/\/+$/, "")}/api/v1`;
    this.#key = key;
    this.#fetch = use ?? ((...request) => fetch(...request));
  }

  /**
   * Makes a call, and reads the answer.
   *
   * @throws {ApiError} if it is refused or fails
   * @throws {Unreachable} if nobody answers
   */
  async call<Name extends keyof Operations>(
    name: Name,
    ...[takes, options]: Taken<Name>
  ): Promise<Operations[Name]["gives"]> {
    const response = await this.#send(name, takes ?? {}, options);
    if (response.status === 204) return undefined as Operations[Name]["gives"];
    try {
      return await response.json();
    } catch (error) {
      throw cut(error, options);
    }
  }

  /** The same, for whoever wants a header such as `etag`, or an answer that is no JSON. */
  async ask<Name extends keyof Operations>(
    name: Name,
    ...[takes, options]: Taken<Name>
  ): Promise<Response> {
    return this.#send(name, takes ?? {}, options);
  }

  /** What happens, as it happens: of `liveEvents` and `watchTraffic`. */
  async *listen<Name extends "liveEvents" | "watchTraffic">(
    name: Name,
    ...[takes, options]: Taken<Name>
  ): AsyncGenerator<Message> {
    const response = await this.#send(name, takes ?? {}, options);
    if (!response.body) return;
    try {
      yield* messages(response.body);
    } catch (error) {
      throw cut(error, options);
    }
  }

  /**
   * Uploads a file in one request. With `wait`, it resolves once the file's URLs work; see `waitForFile`.
   *
   * @param name the file's name in the vault, with its folders
   */
  upload(
    vault: string,
    content: Blob | Uint8Array | string,
    name: string,
    options: UploadOptions = {},
  ): Promise<File> {
    return upload(this, vault, content, name, options);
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

  async #send(name: keyof Operations, takes: object, options?: Options): Promise<Response> {
    const [method, path] = OPERATIONS[name];
    const { url, headers, body } = placed(path, takes);
    if (this.#key) headers.set("x-api-key", this.#key);
    const request = { method, headers, body: body ?? null, signal: options?.signal ?? null };
    let response: Response;
    try {
      response = await this.#fetch(this.#home + url, request);
    } catch (error) {
      throw cut(error, options);
    }
    if (!response.ok) throw await ApiError.of(response);
    return response;
  }
}

/** Whoever broke it off hears that; everybody else, that nobody answers. */
function cut(error: unknown, options?: Options): unknown {
  return options?.signal?.aborted ? error : new Unreachable(error);
}

/** Each of what a call takes has its place: the path, the query, a header or the body. */
export function placed(path: string, takes: object) {
  const query = new URLSearchParams();
  const headers = new Headers();
  let url = path;
  let body: string | FormData | undefined;
  for (const [name, value] of Object.entries(takes)) {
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
