/** The secret that a tab sends with its requests, and its replacement when the tab rotates its own key. */

import { ApiError, Client, type MadeKey, type Operations, Unreachable } from "@wcdn/client";
import { storedKey, storeKey } from "./stored-key";

type RotationParams = Operations["rotateKey"]["takes"];

/** How long the control plane accepts the retry of a rotation with the secret that it replaced. */
const ROTATION_RETRY_WINDOW_MS = 3_600_000;

const MAX_RETRY_DELAY_MS = 8_000;

export class Credential {
  /** Client that follows rotations, so that no request fails because it raced with one. */
  readonly client: Client;
  readonly #fetch: typeof fetch;
  /** The current secret. Pending during a rotation. */
  #secret: Promise<string>;

  constructor(secret: string, fetchImpl: typeof fetch) {
    this.#fetch = fetchImpl;
    this.#secret = Promise.resolve(secret);
    this.client = new Client({ fetch: (url, request) => this.#send(url, request) });
  }

  /** Rotates this credential's key. Stores the new secret before any other request uses it. */
  async rotate(params: RotationParams): Promise<MadeKey> {
    const old = await this.#secret;
    const rotation = rotateUntilAnswered(new Client({ key: old, fetch: this.#fetch }), params);
    this.#secret = rotation.then(
      ({ key }) => {
        // The user may have signed out in the meantime.
        if (storedKey() === old) storeKey(key);
        return key;
      },
      () => old,
    );
    return rotation;
  }

  async #send(url: RequestInfo | URL, request: RequestInit | undefined): Promise<Response> {
    const sendWith = (secret: string) => {
      const headers = new Headers(request?.headers);
      headers.set("x-api-key", secret);
      return this.#fetch(url, { ...request, headers });
    };
    const sent = await this.#secret;
    const response = await sendWith(sent);
    if (response.status !== 401) return response;
    // The control plane did not run a request that it rejected, so repeating it is safe.
    const current = await this.#secret;
    return current === sent ? response : sendWith(current);
  }
}

/** Repeats a rotation whose outcome is unknown. Giving up could leave the user with only a secret that no longer works. */
async function rotateUntilAnswered(client: Client, params: RotationParams): Promise<MadeKey> {
  // `crypto.randomUUID` is missing on pages that are served over HTTP.
  const idempotencyKey = crypto.getRandomValues(new Uint32Array(8)).join("-");
  const deadline = Date.now() + ROTATION_RETRY_WINDOW_MS;
  for (let delayMs = 250; ; delayMs = Math.min(2 * delayMs, MAX_RETRY_DELAY_MS)) {
    try {
      return await client.call("rotateKey", { ...params, idempotencyKey });
    } catch (error) {
      const isUnknown =
        error instanceof Unreachable || (error instanceof ApiError && error.status >= 500);
      if (!isUnknown || Date.now() > deadline) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, delayMs));
  }
}
