/** Status line of the Uploads page: whether the tab can be closed, and how many uploads need attention. */

import { formatDuration } from "@/format/times";
import type { PageStatus } from "@/ui/page-header";
import { estimateSecondsRemaining, getUploadStage, type Upload } from "./upload";
import { words } from "./words";

const { statusText } = words;

export function uploadsStatus(uploads: readonly Upload[]): PageStatus {
  const countOf = (is: (upload: Upload) => boolean) => uploads.filter(is).length;
  const attentionCount = countOf((upload) => getUploadStage(upload) === "blocked");
  const sending = countOf(({ state }) => state === "sending" || state === "waiting");
  const paused = countOf(({ state }) => state === "paused");
  const active = countOf(
    (upload) => upload.state === "sent" && getUploadStage(upload) === "active",
  );
  if (uploads.length === 0) {
    return { tone: "ok", summary: statusText.idle, detail: statusText.idleDetail };
  }
  const left = estimateSecondsRemaining(uploads);
  const parts = [
    sending > 0 && statusText.uploading(sending),
    left !== undefined && statusText.timeLeft(formatDuration(left * 1_000)),
    paused > 0 && statusText.paused(paused),
    active > 0 && statusText.processing(active),
    attentionCount > 0 && statusText.needAttention(attentionCount),
  ].filter(Boolean);
  const detail =
    (sending > 0 && statusText.keepOpen) ||
    (paused > 0 && statusText.pausedDetail) ||
    (active > 0 && attentionCount === 0 && statusText.processingDetail);
  return {
    tone: attentionCount > 0 ? "warn" : "ok",
    summary: parts.join(", ") || statusText.served(uploads.length),
    ...(detail && { detail }),
  };
}
