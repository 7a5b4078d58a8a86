/** Uploads a file to the control plane with the resumable tus protocol. */

import { DetailedError, Upload as Tus } from "tus-js-client";
import { storedKey } from "@/api/session";

/** Callbacks for the events of one upload. */
export interface UploadListener {
  /** Called with the URL at which the upload can be resumed. */
  onUrl: (url: string) => void;
  onProgress: (sent: number) => void;
  onSuccess: () => void;
  /** Called on failure: "refused" if the control plane rejected the upload, or "broken" if it did not respond. */
  onError: (state: "refused" | "broken", problem: string) => void;
}

export interface UploadTarget {
  vaultId: string;
  name: string;
  url?: string | undefined;
  /** Number of files that may arrive after this one. 0 closes the vault's batch. */
  remainingFiles?: number | undefined;
}

export interface UploadTransport {
  /** Starts or resumes an upload, and returns a function that aborts it. */
  send: (file: File, to: UploadTarget, listener: UploadListener) => () => void;
  /** Deletes a partial upload from the control plane. */
  terminate: (url: string) => Promise<void>;
}

/** Chunk size: small enough to pass through proxies, and the most that a retry sends again. */
const CHUNK_BYTES = 48 * 1024 * 1024;

/** Retry delays. They total one minute, which is longer than a control plane restart. */
const RETRY_DELAYS_MS = [500, 1_000, 3_000, 5_000, 10_000, 20_000, 20_000];

const tusTransport: UploadTransport = {
  send(file, { vaultId, name, url, remainingFiles }, listener) {
    const upload: Tus = new Tus(file, {
      endpoint: `${location.origin}/api/v1/uploads`,
      uploadUrl: url ?? null,
      metadata: {
        vault: vaultId,
        filename: name,
        ...(remainingFiles !== undefined && { "wcdn-remaining-files": String(remainingFiles) }),
      },
      headers: authHeaders(),
      chunkSize: CHUNK_BYTES,
      retryDelays: RETRY_DELAYS_MS,
      // The dashboard stores each file's resume URL itself.
      storeFingerprintForResuming: false,
      onUploadUrlAvailable: () => upload.url && listener.onUrl(upload.url),
      onProgress: (sent) => listener.onProgress(sent),
      onSuccess: () => listener.onSuccess(),
      onError: (error) => {
        const response = error instanceof DetailedError ? error.originalResponse : null;
        if (response)
          listener.onError("refused", parseErrorDetail(response.getBody()) ?? error.message);
        else listener.onError("broken", "");
      },
    });
    upload.start();
    return () => void upload.abort();
  },
  terminate: (url) => Tus.terminate(url, { headers: authHeaders(), retryDelays: null }),
};

/** The active upload transport. Demos and tests replace it with a simulator. */
export let transport = tusTransport;

export function setTransport(replacement: UploadTransport): void {
  transport = replacement;
}

function authHeaders(): Record<string, string> {
  return { "X-API-Key": storedKey() ?? "" };
}

/** Extracts the `detail` message from an error response. */
function parseErrorDetail(body: string): string | undefined {
  try {
    const { detail } = JSON.parse(body) as { detail?: unknown };
    return typeof detail === "string" ? detail : undefined;
  } catch {
    return undefined;
  }
}
