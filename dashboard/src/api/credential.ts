/** The secret that a tab sends with its requests, and its replacement when the tab rotates its own key. */

import { Client, type MadeKey, type Operations } from "@wcdn/client";
import { storedKey, storeKey } from "./stored-key";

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
  async rotate(params: Operations["rotateKey"]["takes"]): Promise<MadeKey> {
    const old = await this.#secret;
    const rotation = new Client({ key: old, fetch: this.#fetch }).call("rotateKey", params);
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
