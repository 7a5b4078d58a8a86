/** Deploying a set of files to a site. */

import type { ApiCaller } from "./calls.js";
import { ApiError, DeployFailed } from "./errors.js";
import type {
  ChangedDeploy,
  CostEstimate,
  Deploy,
  NewDeploy,
  Receipt,
  Review,
  ReviewedDeploy,
} from "./generated/schemas.js";
import { collect, type SiteFile } from "./site-files.js";
import { deadlineIn, isTransient, serverWait, sleep } from "./uploads.js";

/** Progress of `Client.deploy`. It counts files, except that the "publishing" stage is one step. */
export interface DeployProgress {
  stage: "hashing" | "uploading" | "storing" | "publishing";
  done: number;
  total: number;
}

/** Options of `Client.deploy`. */
export interface DeployOptions {
  /** Description of the deploy, such as a commit message. */
  message?: string | undefined;
  /** Serve the deploy at its own URL without making it live. */
  preview?: boolean | undefined;
  /** Deploy a preview, and serve it also at a URL that follows this branch. */
  branch?: string | undefined;
  /** Publish as soon as the files are uploaded. If edges do not serve pending files, the deploy still waits for Walrus. */
  instant?: boolean | undefined;
  /** Serve `200.html` or else `index.html` at every path that has no file or rule. */
  spa?: boolean | undefined;
  /** Files or folders whose risks are accepted, such as "_worker.js". */
  allow?: readonly string[] | undefined;
  /** Kinds of other risks that are accepted, such as "dropped-passwords". */
  accept?: readonly string[] | undefined;
  /** Seconds to wait, after the uploads, for the files to be stored and served. The default is 600. */
  timeout?: number | undefined;
  onProgress?: ((progress: DeployProgress) => void) | undefined;
  signal?: AbortSignal | undefined;
}

/** Options of `Client.reviewDeploy`. */
export type DeployReviewOptions = Omit<DeployOptions, "instant" | "timeout">;

/** A published deploy. */
export type DeployResult = ChangedDeploy & {
  /** Number of files that had to be uploaded. */
  uploaded: number;
  /** Descriptions of skipped files, and of rules that have no effect. */
  warnings: string[];
  /** The accepted risks, the skipped files and suggested rules. */
  review: Review;
  /** Shows which edges serve the deploy. Null if it was not available in time. */
  receipt: Receipt | null;
};

/** Small files share a request, so that a large site stays within the API key's rate limit. */
const BATCH_FILES = 50;
const BATCH_BYTES = 8 << 20;
const PARALLEL_UPLOADS = 4;
const HASH_CHUNK_BYTES = 1 << 20;
const POLL_DELAY_MS = 500;

/** Retry delays. They total one minute, which is longer than a control plane takes to restart. */
const RETRY_DELAYS_S = [0.5, 1, 3, 5, 10, 20, 20];

/** Digests by content, so that a review, an estimate and the deploy that follows them hash each `Blob` once. */
const digests = new WeakMap<Blob, string>();

/** Implements `Client.estimateDeploy`. */
export async function estimateDeploy(
  client: ApiCaller,
  site: string | null,
  files: Iterable<SiteFile>,
  { signal }: DeployOptions,
): Promise<CostEstimate> {
  const { contents } = await collect(files);
  const vault = site === null ? null : (await client.call("getSite", { site }, { signal })).vaultId;
  const manifest = await buildManifest(contents, { signal });
  const body = { vault, files: manifest.map(({ size, digest }) => ({ size, digest })) };
  return client.call("estimateCost", { body }, { signal });
}

/** Implements `Client.reviewDeploy`. */
export async function reviewDeploy(
  client: ApiCaller,
  site: string,
  files: Iterable<SiteFile>,
  options: DeployReviewOptions,
): Promise<ReviewedDeploy> {
  const { body } = await buildRequest(files, options);
  return client.call("reviewDeploy", { site, body }, { signal: options.signal });
}

/** Implements `Client.deploy`. */
export async function deploy(
  client: ApiCaller,
  site: string,
  files: Iterable<SiteFile>,
  options: DeployOptions,
): Promise<DeployResult> {
  const { timeout = 600, onProgress, signal } = options;
  // Rejects an invalid timeout before any request.
  deadlineIn(timeout);
  const { vaultId } = await client.call("getSite", { site }, { signal });
  const { body, contents } = await buildRequest(files, options);
  // A later deploy must read the files again, in case they have changed on disk.
  for (const content of contents.values()) digests.delete(content);
  const created = await client.call("createDeploy", { site, body }, { signal });
  const { id, missing, warnings, review } = created;
  if (!review) {
    throw new DeployFailed(created, "the control plane is too old to review it; upgrade it");
  }
  const uploads = missing.map(({ path, uploadName }) => ({
    name: uploadName,
    // The copy has no MIME type, so the control plane chooses it.
    content: new Blob([contents.get(path) as Blob]),
  }));
  await uploadAll(client, vaultId, uploads, options);

  const deadline = deadlineIn(timeout);
  const target = { site, deploy: id };
  const published = await publish(client, target, deadline, options);
  const change = published.change?.id;
  const receipt = change ? await waitForReceipt(client, change, deadline, signal) : null;
  onProgress?.({ stage: "publishing", done: 1, total: 1 });
  return { ...published, uploaded: missing.length, receipt, warnings, review };
}

async function buildRequest(files: Iterable<SiteFile>, options: DeployReviewOptions) {
  const { message = null, preview = false, branch, spa, allow, accept } = options;
  if (branch === "" && !preview) {
    throw new TypeError("branch is empty, so the deploy would go live; name a branch, or omit it");
  }
  const { contents, rules } = await collect(files);
  const manifest = await buildManifest(contents, options);
  const body: NewDeploy = { files: manifest, ...rules, message, preview };
  if (spa) body.spa = true;
  if (allow?.length) body.allow = [...allow];
  if (accept?.length) body.accept = [...accept];
  if (branch) {
    body.branch = branch;
    body.preview = true;
  }
  return { body, contents };
}

async function buildManifest(
  contents: Map<string, Blob>,
  { onProgress, signal }: DeployOptions,
): Promise<NewDeploy["files"]> {
  const manifest: NewDeploy["files"] = [];
  onProgress?.({ stage: "hashing", done: 0, total: contents.size });
  for (const [path, content] of contents) {
    const digest = digests.get(content) ?? (await hash(content, signal));
    digests.set(content, digest);
    manifest.push({ path, digest, size: content.size });
    onProgress?.({ stage: "hashing", done: manifest.length, total: contents.size });
  }
  return manifest;
}

async function hash(content: Blob, signal?: AbortSignal): Promise<string> {
  // Loaded on demand, so that bundles which never deploy stay small.
  const { blake3 } = await import("@noble/hashes/blake3.js");
  const hasher = blake3.create();
  for (let start = 0; start < content.size; start += HASH_CHUNK_BYTES) {
    signal?.throwIfAborted();
    const chunk = await content.slice(start, start + HASH_CHUNK_BYTES).arrayBuffer();
    hasher.update(new Uint8Array(chunk));
  }
  const hex = Array.from(hasher.digest(), (byte) => byte.toString(16).padStart(2, "0"));
  return hex.join("");
}

/** Sends no `remainingFiles`, because the control plane knows from the manifest which files are missing. */
async function uploadAll(
  client: ApiCaller,
  vault: string,
  uploads: { name: string; content: Blob }[],
  { onProgress, signal }: DeployOptions,
): Promise<void> {
  const total = uploads.length;
  let [next, done] = [0, 0];
  const worker = async () => {
    while (next < total) {
      const body = new FormData();
      body.append("vault", vault);
      let [count, bytes] = [0, 0];
      for (const { name, content } of uploads.slice(next, next + BATCH_FILES)) {
        bytes += content.size;
        if (count > 0 && bytes > BATCH_BYTES) break;
        body.append("file", content, name);
        count += 1;
      }
      next += count;
      await retry(() => client.call("uploadFiles", { body }, { signal }), signal);
      done += count;
      onProgress?.({ stage: "uploading", done, total });
    }
  };
  onProgress?.({ stage: "uploading", done, total });
  try {
    await Promise.all(Array.from({ length: PARALLEL_UPLOADS }, worker));
  } finally {
    // After a failure, the other workers must not start more uploads.
    next = total;
  }
}

async function publish(
  client: ApiCaller,
  target: { site: string; deploy: string },
  deadline: number,
  options: DeployOptions,
): Promise<ChangedDeploy> {
  const { instant, onProgress, signal } = options;
  if (instant) {
    try {
      const params = { ...target, instant };
      return await retry(() => client.call("publishDeploy", params, { signal }), signal);
    } catch (error) {
      if (!(error instanceof ApiError && error.code === "DEPLOY_NOT_READY")) throw error;
    }
  }
  await waitUntilReady(client, target, deadline, options);
  onProgress?.({ stage: "publishing", done: 0, total: 1 });
  return retry(() => client.call("publishDeploy", target, { signal }), signal);
}

async function waitUntilReady(
  client: ApiCaller,
  target: { site: string; deploy: string },
  deadline: number,
  { onProgress, signal }: DeployOptions,
): Promise<void> {
  while (true) {
    const current: Deploy = await retry(() => client.call("getDeploy", target, { signal }), signal);
    const { state, files, missingFiles, storingFiles, problem } = current;
    // Publishing then fails with DEPLOY_CONFLICT, which names the deploy that went live instead.
    if (state === "overtaken") return;
    if (state === "failed") throw new DeployFailed(current, problem ?? "a file was not stored");
    if (missingFiles > 0) {
      const cause = "changed or were deleted during the upload; deploy again";
      throw new DeployFailed(current, `${missingFiles} of its files ${cause}`);
    }
    onProgress?.({ stage: "storing", done: files - storingFiles, total: files });
    if (state !== "uploading") return;
    if (performance.now() >= deadline) {
      const cause = `are still being stored${problem ? ` (${problem})` : ""}; deploy again`;
      throw new DeployFailed(current, `${storingFiles} of its files ${cause}`);
    }
    await sleep(POLL_DELAY_MS, signal);
  }
}

async function waitForReceipt(
  client: ApiCaller,
  id: string,
  deadline: number,
  signal?: AbortSignal,
): Promise<Receipt | null> {
  let receipt: Receipt | null = null;
  while (true) {
    try {
      receipt = await client.call("getReceipt", { id, wait: serverWait(deadline) }, { signal });
    } catch (error) {
      // The deploy is already published, so an outage only delays its confirmation.
      if (!isTransient(error)) throw error;
    }
    if (receipt?.settled || performance.now() >= deadline) return receipt;
    await sleep(POLL_DELAY_MS, signal);
  }
}

/** Sends a request that is safe to repeat, and retries transient errors with backoff. */
async function retry<Result>(send: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
  for (const delay of RETRY_DELAYS_S) {
    try {
      return await send();
    } catch (error) {
      if (!isTransient(error)) throw error;
      const retryAfter = error instanceof ApiError ? (error.retryAfter ?? 0) : 0;
      await sleep(Math.max(delay, retryAfter) * 1_000, signal);
    }
  }
  return send();
}
