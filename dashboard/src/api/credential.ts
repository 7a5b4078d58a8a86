/** The secret that a tab sends with its requests, and its replacement when the tab rotates its own key. */

import { ApiError, Client, type MadeKey, Unreachable } from "@wcdn/client";
import { create } from "zustand";
import {
  pendingRotation,
  type RotationRequest,
  setPendingRotation,
  storedKey,
  storeKey,
} from "./stored-key";

/** Delays before the retries of a rotation. Other requests wait meanwhile. */
const RETRY_DELAYS_MS = [250, 1_000];

/** The result of a rotation that was completed after its dialog had given up. The user has not seen its secret. */
export const useRecoveredKey = create<{ key?: MadeKey }>(() => ({}));

export class Credential {
  /** Client that follows rotations, so that no request fails because it raced with one. */
  readonly client: Client;
  readonly #fetch: typeof fetch;
  #secret: Promise<string>;
  #recovery: Promise<void> | undefined;

  constructor(secret: string, fetchImpl: typeof fetch) {
    this.#fetch = fetchImpl;
    this.#secret = Promise.resolve(secret);
    this.client = new Client({ fetch: (url, request) => this.#send(url, request) });
  }

  /** The current secret. Pending during a rotation. */
  get secret(): Promise<string> {
    return this.#secret;
  }

  /** Rotates this credential's key. Stores the new secret before any other request uses it. */
  async rotate(params: RotationRequest): Promise<MadeKey> {
    const old = await this.#secret;
    // `crypto.randomUUID` is missing on pages that are served over HTTP.
    const idempotencyKey =
      pendingRotation()?.idempotencyKey ?? crypto.getRandomValues(new Uint32Array(8)).join("-");
    const client = new Client({ key: old, fetch: this.#fetch });
    const rotation = sendRotation(client, { ...params, idempotencyKey });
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
    if ((await this.#secret) === sent) {
      this.#recovery ??= this.#recover().finally(() => {
        this.#recovery = undefined;
      });
      await this.#recovery;
    }
    // The control plane did not run a request that it rejected, so repeating it is safe.
    const current = await this.#secret;
    return current === sent ? response : sendWith(current);
  }

  /** Repeats an unanswered rotation, which may be why the secret is rejected. Throws while its outcome stays unknown. */
  async #recover(): Promise<void> {
    const pending = pendingRotation();
    if (!pending) return;
    try {
      useRecoveredKey.setState({ key: await this.rotate(pending) });
    } catch (error) {
      if (isOutcomeUnknown(error)) throw error;
    }
  }
}

/** Sends a rotation, and keeps it in session storage until the control plane has accepted or rejected it. */
async function sendRotation(client: Client, request: RotationRequest): Promise<MadeKey> {
  setPendingRotation(request);
  for (let attempt = 0; ; attempt += 1) {
    try {
      const rotated = await client.call("rotateKey", request);
      setPendingRotation(undefined);
      return rotated;
    } catch (error) {
      if (!isOutcomeUnknown(error)) setPendingRotation(undefined);
      const delayMs = RETRY_DELAYS_MS[attempt];
      if (!isOutcomeUnknown(error) || delayMs === undefined) throw error;
      await new Promise((resolve) => setTimeout(resolve, delayMs));
    }
  }
}

/** Returns whether an earlier attempt may have succeeded. A rate limit says nothing about it. */
function isOutcomeUnknown(error: unknown): boolean {
  if (error instanceof ApiError) return error.status >= 500 || error.status === 429;
  return error instanceof Unreachable;
}
