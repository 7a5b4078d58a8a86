/** The tab's upload queue. It sends four files at a time, runs on every page and is restored after a reload. */

import { create } from "zustand";
import { useSession } from "@/api/session";
import { transport } from "./send";
import { loadUploads, type SavedUploads, saveUploads } from "./storage";
import {
  appendProgressSample,
  averageBytesPerSecond,
  type ProgressSample,
  type Upload,
} from "./upload";

const MAX_CONCURRENT_UPLOADS = 4;

/** A file of up to this size uploads quickly enough for another file to wait for it. */
const SMALL_FILE_BYTES = 1 << 20;

/** Minimum interval between re-renders for progress. */
const PROGRESS_THROTTLE_MS = 250;

export const useUploads = create<{ uploads: readonly Upload[] }>(() => ({ uploads: [] }));

/** Files of unfinished uploads, by upload ID. They stay readable only until the page reloads. */
const filesByUploadId = new Map<string, File>();
/** Abort functions of the active uploads, by upload ID. */
const abortCallbacksByUploadId = new Map<string, () => void>();
const progressSamples = new Map<string, ProgressSample[]>();
/** The ID of the API key that owns the queue. */
let owner: string | undefined;

/** A selected file with its relative path. */
export interface SelectedFile {
  file: File;
  name: string;
}

/** Adds files to the queue. A file that matches an upload interrupted by a reload resumes that upload. */
export function enqueueUploads(
  selected: readonly SelectedFile[],
  vault: { id: string; name: string },
): void {
  const { uploads } = useUploads.getState();
  const lost = new Map(
    uploads
      .filter(({ state }) => state === "lost")
      .map((upload) => [uploadFingerprint(upload), upload]),
  );
  const found = new Map<string, Partial<Upload>>();
  const isGrouped = selected.length > 1;
  const started: Upload[] = [];
  for (const { file, name } of selected) {
    const { size, lastModified: modified } = file;
    const existing = lost.get(uploadFingerprint({ vaultId: vault.id, name, size, modified }));
    const id = existing?.id ?? crypto.randomUUID();
    filesByUploadId.set(id, file);
    if (existing) found.set(id, { state: "waiting" });
    else {
      const target = { id, vaultId: vault.id, vault: vault.name, name, size, modified };
      started.push({ ...target, isGrouped, state: "waiting", sent: 0, perSecond: 0 });
    }
  }
  updateUploads(found);
  useUploads.setState(({ uploads }) => ({ uploads: [...uploads, ...started] }));
  startQueuedUploads();
}

/** Resumes an upload with a file that was chosen again. Returns false if it is a different file. */
export function resumeWithFile({ id, size, modified }: Upload, file: File): boolean {
  if (file.size !== size || file.lastModified !== modified) return false;
  filesByUploadId.set(id, file);
  resumeUploads([id]);
  return true;
}

export function pauseUploads(ids: readonly string[]): void {
  for (const id of ids) abortUpload(id);
  updateUploads(new Map(ids.map((id) => [id, { state: "paused", perSecond: 0 }])));
  startQueuedUploads();
}

/** Resumes paused uploads and retries failed ones. */
export function resumeUploads(ids: readonly string[]): void {
  const selected = new Set(ids);
  const parts = useUploads.getState().uploads.flatMap((upload): [string, Partial<Upload>][] => {
    if (!selected.has(upload.id)) return [];
    const state = filesByUploadId.has(upload.id) ? "waiting" : "lost";
    // A file that was uploaded but never stored must be sent again from the start.
    const restart = upload.state === "sent" && { url: undefined, file: undefined, sent: 0 };
    return [[upload.id, { state, problem: undefined, ...restart }]];
  });
  updateUploads(new Map(parts));
  startQueuedUploads();
}

/** Removes uploads from the list. Partial uploads are deleted on the server, and finished files are kept. */
export function removeUploads(ids: readonly string[]): void {
  const removedIds = new Set(ids);
  const { uploads } = useUploads.getState();
  for (const { id, state, url } of uploads) {
    if (!removedIds.has(id)) continue;
    abortUpload(id);
    filesByUploadId.delete(id);
    // If this request fails, the partial upload expires after a day.
    if (url && state !== "sent") transport.terminate(url).catch(() => undefined);
  }
  useUploads.setState({ uploads: uploads.filter(({ id }) => !removedIds.has(id)) });
  startQueuedUploads();
}

/** Merges partial updates into uploads, by upload ID. */
export function updateUploads(parts: ReadonlyMap<string, Partial<Upload>>): void {
  if (parts.size === 0) return;
  useUploads.setState(({ uploads }) => ({
    uploads: uploads.map((upload) =>
      parts.has(upload.id) ? { ...upload, ...parts.get(upload.id) } : upload,
    ),
  }));
}

/** Starts queued uploads, up to the concurrency limit. */
function startQueuedUploads(): void {
  for (const upload of useUploads.getState().uploads) {
    if (abortCallbacksByUploadId.size >= MAX_CONCURRENT_UPLOADS) return;
    if (upload.state !== "waiting") continue;
    const others = upload.isGrouped ? otherActiveUploads(upload) : undefined;
    if (!others || !shouldArriveLast(upload, others)) startUpload(upload, others?.length);
  }
}

/** Returns the uploads to the same vault that may arrive after this one. */
function otherActiveUploads(upload: Upload): Upload[] {
  const { uploads } = useUploads.getState();
  return uploads.filter(
    ({ id, vaultId, state }) =>
      id !== upload.id &&
      vaultId === upload.vaultId &&
      (state === "waiting" || state === "sending"),
  );
}

/** Returns whether the last queued file should wait for the others, so that it can close their batch. */
function shouldArriveLast(upload: Upload, others: readonly Upload[]): boolean {
  return (
    others.length > 0 &&
    others.every(({ state }) => state === "sending") &&
    [upload, ...others].every(({ size }) => size <= SMALL_FILE_BYTES)
  );
}

function startUpload(upload: Upload, remainingFiles: number | undefined): void {
  const { id, size } = upload;
  const file = filesByUploadId.get(id);
  if (!file) {
    updateUploads(new Map([[id, { state: "lost" }]]));
    return;
  }
  const finish = (part: Partial<Upload>) => {
    abortUpload(id);
    updateUploads(new Map([[id, { perSecond: 0, ...part }]]));
    startQueuedUploads();
  };
  updateUploads(new Map([[id, { state: "sending" }]]));
  // Register a placeholder first, because `send` may report a rejection before it returns.
  abortCallbacksByUploadId.set(id, () => {});
  const target = { ...upload, remainingFiles };
  const abort = transport.send(file, target, {
    onUrl: (url) => updateUploads(new Map([[id, { url }]])),
    onProgress: (sent) => recordProgress(id, sent),
    onSuccess: () => {
      filesByUploadId.delete(id);
      finish({ state: "sent", sent: size });
    },
    onError: (state, problem) => finish({ state, problem }),
  });
  if (abortCallbacksByUploadId.has(id)) abortCallbacksByUploadId.set(id, abort);
}

function abortUpload(id: string): void {
  abortCallbacksByUploadId.get(id)?.();
  abortCallbacksByUploadId.delete(id);
  progressSamples.delete(id);
}

const pendingProgress = new Map<string, Partial<Upload>>();

function recordProgress(id: string, sent: number): void {
  const existing = appendProgressSample(progressSamples.get(id) ?? [], { at: Date.now(), sent });
  progressSamples.set(id, existing);
  if (pendingProgress.size === 0) {
    setTimeout(() => {
      // Discard stale progress of uploads that have ended in the meantime.
      const parts = [...pendingProgress].filter(([id]) => abortCallbacksByUploadId.has(id));
      pendingProgress.clear();
      updateUploads(new Map(parts));
    }, PROGRESS_THROTTLE_MS);
  }
  pendingProgress.set(id, { sent, perSecond: averageBytesPerSecond(existing) });
}

function uploadFingerprint(value: Pick<Upload, "vaultId" | "name" | "size" | "modified">): string {
  return JSON.stringify([value.vaultId, value.size, value.modified, value.name]);
}

/** Switches the queue to another API key, which must neither see nor pay for the previous key's uploads. */
function switchQueueToApiKey(key: string | undefined): void {
  if (key === owner) return;
  for (const id of abortCallbacksByUploadId.keys()) abortUpload(id);
  filesByUploadId.clear();
  owner = key;
  useUploads.setState({ uploads: key ? loadUploads(key) : [] });
}

switchQueueToApiKey(useSession.getState().key?.id);
useSession.subscribe(({ key }) => switchQueueToApiKey(key?.id));

useUploads.subscribe(({ uploads }) => {
  if (owner) saveUploads({ owner, uploads } satisfies SavedUploads);
});

window.addEventListener("beforeunload", (event) => {
  if (abortCallbacksByUploadId.size > 0) event.preventDefault();
});
