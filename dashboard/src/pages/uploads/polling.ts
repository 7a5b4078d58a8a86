/** Polls the status of uploaded files until each is served in every region. */

import { ApiError } from "@wcdn/client";
import { useEffect } from "react";
import { callApi } from "@/api/calls";
import { removeUploads, updateUploads, useUploads } from "./queue";
import { getUploadStage, isAwaitingPublisherRetry, isFailedOrExpired, type Upload } from "./upload";

/** Maximum status requests per second, to stay within the key's per-minute rate limit. */
const POLL_BATCH_SIZE = 4;
const POLL_INTERVAL_MS = 1_000;

/** Poll interval for a file that no publisher has accepted, which can last a day. */
const AWAITING_RETRY_POLL_INTERVAL_MS = 10_000;

export function useUploadPolling(): void {
  const isOpen = useUploads(({ uploads }) => uploads.some(needsPolling));
  useEffect(() => {
    if (!isOpen) return;
    const stop = new AbortController();
    void pollUploads(stop.signal);
    return () => stop.abort();
  }, [isOpen]);
}

function needsPolling(upload: Upload): boolean {
  const { state, url, file } = upload;
  if (state !== "sent" || url === undefined) return false;
  return !file || (!isFailedOrExpired(file) && getUploadStage(upload) !== "served");
}

/** Polls uploads in rotation, least recently polled first. */
async function pollUploads(signal: AbortSignal): Promise<void> {
  const polledAt = new Map<string, number>();
  while (!signal.aborted) {
    const age = ({ id }: Upload) => polledAt.get(id) ?? 0;
    const isDue = ({ id, file }: Upload) =>
      !file ||
      !isAwaitingPublisherRetry(file) ||
      Date.now() - (polledAt.get(id) ?? 0) >= AWAITING_RETRY_POLL_INTERVAL_MS;
    const open = useUploads
      .getState()
      .uploads.filter((upload) => needsPolling(upload) && isDue(upload));
    const batch = open.sort((a, b) => age(a) - age(b)).slice(0, POLL_BATCH_SIZE);
    for (const { id } of batch) polledAt.set(id, Date.now());
    const responses = await Promise.all(batch.map((upload) => fetchFileStatus(upload, signal)));
    if (signal.aborted) return;
    updateUploads(new Map(responses.flat()));
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
}

async function fetchFileStatus(
  { id, url = "" }: Upload,
  signal: AbortSignal,
): Promise<[string, Partial<Upload>][]> {
  const upload = url.split("/").at(-1) ?? "";
  try {
    const { file } = await callApi("getUpload", { id: upload }, signal);
    return file ? [[id, { file }]] : [];
  } catch (error) {
    // The upload record has expired. Only the file remains, and the Files page shows it.
    if (error instanceof ApiError && error.status === 404) removeUploads([id]);
    return [];
  }
}
