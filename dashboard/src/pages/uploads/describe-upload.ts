/** Status text for one upload: a short title and a detail line. */

import type { File as Stored } from "@wcdn/client";
import { bytes, formatQuantity } from "@/format/numbers";
import { formatDuration, formatRelative } from "@/format/times";
import type { Tone } from "@/ui/badge";
import { isStalled, regionsOf, secondsLeft, type Upload } from "./upload";
import { words } from "./words";

export interface UploadDescription {
  tone: Tone;
  title: string;
  detail?: string | undefined;
  /** Progress of the upload, store and serve stages, each from 0 to 1. */
  way: readonly [sent: number, stored: number, served: number];
  isBusy?: boolean;
}

const { told } = words;

export function describeUpload(upload: Upload): UploadDescription {
  const { state, size, sent, problem } = upload;
  if (state === "sent") return describeSentUpload(upload);
  const part = size > 0 ? sent / size : 0;
  const way = [part, 0, 0] as const;
  const share = `${Math.floor(part * 100)} %`;
  switch (state) {
    case "waiting":
      return { tone: "ok", title: told.waiting, way };
    case "sending": {
      const left = secondsLeft([upload]);
      const pace =
        left && told.pace(formatQuantity(bytes(upload.perSecond)), formatDuration(left * 1_000));
      return {
        tone: "ok",
        title: told.sending(share),
        detail: pace || undefined,
        way,
        isBusy: true,
      };
    }
    case "paused":
      return { tone: "ok", title: told.paused(share), way };
    case "lost":
      return { tone: "warn", title: told.lost, detail: told.lostDetail(share), way };
    case "refused":
      return { tone: "bad", title: told.refused, detail: problem, way };
    case "broken":
      return { tone: "bad", title: told.broken, detail: problem || told.brokenDetail, way };
  }
}

/** Describes a fully sent upload, from the file status that the control plane reports. */
function describeSentUpload({ file }: Upload): UploadDescription {
  if (file && isStalled(file)) {
    return { tone: "warn", title: told.heldUp, detail: describeStoreProblem(file), way: [1, 0, 0] };
  }
  if (!file || file.status === "received") {
    const detail = (file && describeStoreProblem(file)) || told.receivedDetail;
    return { tone: "ok", title: told.received, detail, way: [1, 0, 0], isBusy: true };
  }
  const detail = file.problem ?? undefined;
  if (file.status === "storing") {
    return { tone: "ok", title: told.storing, detail, way: [1, 0.5, 0], isBusy: true };
  }
  if (file.status === "failed") {
    return { tone: "bad", title: told.failed, detail: describeStoreProblem(file), way: [1, 0, 0] };
  }
  if (file.status === "expired") {
    return { tone: "bad", title: told.expired, detail: told.expiredDetail, way: [1, 0, 0] };
  }
  const { all, there } = regionsOf(file);
  if (all.length === 0) return { tone: "warn", title: told.nowhere, way: [1, 1, 0] };
  if (there.length === all.length) {
    return { tone: "ok", title: told.served(all.length), way: [1, 1, 1] };
  }
  const missing = all.filter((region) => !there.includes(region)).join(", ");
  return {
    tone: "ok",
    title: told.certified(there.length, all.length),
    detail: told.fetching(missing),
    way: [1, 1, there.length / all.length],
    isBusy: true,
  };
}

/** Explains why a file is not stored, and whether it will be retried. */
export function describeStoreProblem(
  { status, problem, nextTryAt }: Stored,
  now = new Date(),
): string {
  if (!problem) return "";
  if (status === "failed") return told.reason(problem, told.givenUp);
  if (!nextTryAt) return problem;
  const at = new Date(nextTryAt);
  return told.reason(problem, at > now ? told.again(formatRelative(at, now)) : told.againNow);
}
