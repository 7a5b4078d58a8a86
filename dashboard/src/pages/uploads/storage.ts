/** Persists the tab's upload list across reloads, without the file contents. */

import type { Upload } from "./upload";

export interface SavedUploads {
  /** The ID of the API key that owns the uploads. */
  owner: string;
  uploads: readonly Upload[];
}

const STORAGE_KEY = "wcdn-uploads";

/** Maximum number of uploads saved. Session storage holds only a few megabytes. */
const MAX_SAVED_UPLOADS = 2_000;

const SAVE_DELAY_MS = 500;

let waiting: SavedUploads | undefined;

/** Saves the uploads after a short delay, batching any changes made in the meantime. */
export function saveUploads(uploads: SavedUploads): void {
  if (!waiting) setTimeout(flushSavedUploads, SAVE_DELAY_MS);
  waiting = uploads;
}

/** Loads a key's saved uploads. The files of unfinished uploads must be chosen again. */
export function loadUploads(owner: string): Upload[] {
  try {
    const { owner: savedOwner, uploads } = JSON.parse(
      sessionStorage.getItem(STORAGE_KEY) ?? "{}",
    ) as SavedUploads;
    if (savedOwner !== owner) return [];
    return uploads.map((upload) => {
      const isLost = upload.state !== "sent" && upload.state !== "refused";
      return { ...upload, perSecond: 0, ...(isLost && { state: "lost" as const }) };
    });
  } catch {
    return [];
  }
}

function flushSavedUploads(): void {
  if (!waiting) return;
  const { owner, uploads } = waiting;
  waiting = undefined;
  // Omit each file's status, which is fetched again after a reload.
  const shortened = uploads.slice(-MAX_SAVED_UPLOADS).map(({ file: _, ...upload }) => upload);
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ owner, uploads: shortened }));
  } catch {
    // Storage is full, so a reload restores an incomplete list.
  }
}

window.addEventListener("pagehide", flushSavedUploads);
