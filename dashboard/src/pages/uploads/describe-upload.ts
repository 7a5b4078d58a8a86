/** Status text for one upload: a short title and a detail line. */

import type { File as Stored } from "@wcdn/client";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { formatDuration, formatRelative } from "@/format/times";
import type { Tone } from "@/ui/badge";
import {
  estimateSecondsRemaining,
  needsOperatorAction,
  regionCoverage,
  type Upload,
} from "./upload";
import { words } from "./words";

export interface UploadDescription {
  tone: Tone;
  title: string;
  detail?: string | undefined;
  /** Progress of the upload, store and serve stages, each from 0 to 1. */
  stages: readonly [sent: number, stored: number, served: number];
  isBusy?: boolean;
}

const { stateText } = words;

export function describeUpload(upload: Upload): UploadDescription {
  const { state, size, sent, problem } = upload;
  if (state === "sent") return describeSentUpload(upload);
  const part = size > 0 ? sent / size : 0;
  const stages = [part, 0, 0] as const;
  const percentText = `${Math.floor(part * 100)} %`;
  switch (state) {
    case "waiting":
      return { tone: "ok", title: stateText.waiting, stages };
    case "sending": {
      const left = estimateSecondsRemaining([upload]);
      const speedText =
        left &&
        stateText.speed(
          formatQuantity(byteQuantity(upload.perSecond)),
          formatDuration(left * 1_000),
        );
      return {
        tone: "ok",
        title: stateText.sending(percentText),
        detail: speedText || undefined,
        stages,
        isBusy: true,
      };
    }
    case "paused":
      return { tone: "ok", title: stateText.paused(percentText), stages };
    case "lost":
      return {
        tone: "warn",
        title: stateText.lost,
        detail: stateText.lostDetail(percentText),
        stages,
      };
    case "refused":
      return { tone: "bad", title: stateText.rejected, detail: problem, stages };
    case "broken":
      return {
        tone: "bad",
        title: stateText.connectionLost,
        detail: problem || stateText.connectionLostDetail,
        stages,
      };
  }
}

/** Describes a fully sent upload, from the file status that the control plane reports. */
function describeSentUpload({ file }: Upload): UploadDescription {
  if (file && needsOperatorAction(file)) {
    return {
      tone: "warn",
      title: stateText.stalled,
      detail: describeStorageFailure(file),
      stages: [1, 0, 0],
    };
  }
  // The file exceeds a budget or the publishers' limit, but no attempt to store it has failed yet.
  if (file?.warning) {
    return { tone: "warn", title: stateText.stalled, detail: file.warning, stages: [1, 0, 0] };
  }
  if (!file || file.status === "received") {
    const detail = (file && describeStorageFailure(file)) || stateText.receivedDetail;
    return { tone: "ok", title: stateText.received, detail, stages: [1, 0, 0], isBusy: true };
  }
  const detail = file.problem ?? undefined;
  if (file.status === "storing") {
    return { tone: "ok", title: stateText.storing, detail, stages: [1, 0.5, 0], isBusy: true };
  }
  if (file.status === "failed") {
    return {
      tone: "bad",
      title: stateText.failed,
      detail: describeStorageFailure(file),
      stages: [1, 0, 0],
    };
  }
  if (file.status === "expired") {
    return {
      tone: "bad",
      title: stateText.expired,
      detail: stateText.expiredDetail,
      stages: [1, 0, 0],
    };
  }
  const { all, servedRegions } = regionCoverage(file);
  if (all.length === 0) return { tone: "warn", title: stateText.noRegions, stages: [1, 1, 0] };
  if (servedRegions.length === all.length) {
    return { tone: "ok", title: stateText.served(all.length), stages: [1, 1, 1] };
  }
  const missing = all.filter((region) => !servedRegions.includes(region)).join(", ");
  return {
    tone: "ok",
    title: stateText.certified(servedRegions.length, all.length),
    detail: stateText.fetching(missing),
    stages: [1, 1, servedRegions.length / all.length],
    isBusy: true,
  };
}

/** Explains why a file is not stored, and whether it will be retried. */
export function describeStorageFailure(
  { status, problem, nextTryAt }: Stored,
  now = new Date(),
): string {
  if (!problem) return "";
  if (status === "failed") return stateText.reason(problem, stateText.retriesExhausted);
  if (!nextTryAt) return problem;
  const date = new Date(nextTryAt);
  return stateText.reason(
    problem,
    date > now ? stateText.nextRetry(formatRelative(date, now)) : stateText.retryingNow,
  );
}
