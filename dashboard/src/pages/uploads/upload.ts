/** An upload's lifecycle: from this tab to the control plane, to Walrus, and to every region. */

import type { File as Stored } from "@wcdn/client";

export interface Upload {
  /** An ID that is local to this tab. */
  id: string;
  vaultId: string;
  vault: string;
  /** The file's full path in the vault. */
  name: string;
  size: number;
  /** Modification time in Unix milliseconds. Together with the size, it identifies the file when chosen again. */
  modified: number;
  /** Whether the file was selected together with others, such as in a folder. */
  isGrouped?: boolean;
  /**
   * The state of the transfer from this tab.
   *
   * "lost" means that the page was reloaded and the file must be chosen again. "refused" means that the server
   * rejected the upload, and "broken" that it did not respond for too long.
   */
  state: "waiting" | "sending" | "paused" | "lost" | "refused" | "broken" | "sent";
  /** Bytes uploaded so far. */
  sent: number;
  perSecond: number;
  /** The URL at which the upload can be resumed. */
  url?: string | undefined;
  /** Why the upload was rejected or interrupted. */
  problem?: string | undefined;
  /** The file's status on the server, once the transfer is complete. */
  file?: Stored | undefined;
}

/** An upload's overall stage, which shows whether it will finish without the user's help. */
export type UploadStage = "active" | "blocked" | "served";

export function getUploadStage({ state, file }: Upload): UploadStage {
  if (state === "lost" || state === "refused" || state === "broken") return "blocked";
  if (file && (needsOperatorAction(file) || isFailedOrExpired(file))) return "blocked";
  return state === "sent" && file && isServedInAllRegions(file) ? "served" : "active";
}

/** Returns whether no publisher has accepted the file yet, so that it awaits a retry. */
export function isAwaitingPublisherRetry({ status, problem }: Stored): boolean {
  return status === "received" && Boolean(problem);
}

/** Returns whether the file is delayed by a problem that retries cannot fix until an operator acts. */
export function needsOperatorAction(file: Stored): boolean {
  return isAwaitingPublisherRetry(file) && Boolean(file.needsOperator);
}

/** Returns whether the file has failed or expired, and will make no further progress by itself. */
export function isFailedOrExpired({ status }: Stored): boolean {
  return status === "failed" || status === "expired";
}

/** Returns the regions that should serve the file, and those that have fetched it. */
export function regionCoverage({ urls, urlsByName, split, served }: Stored): {
  all: string[];
  servedRegions: string[];
} {
  // A split file has no blob URLs.
  const all = Object.keys(split ? urlsByName : urls).sort();
  return { all, servedRegions: all.filter((region) => served.includes(region)) };
}

function isServedInAllRegions(file: Stored): boolean {
  const { all, servedRegions } = regionCoverage(file);
  return file.status === "certified" && servedRegions.length === all.length;
}

/** Estimates the seconds needed to send the remaining bytes, or returns undefined if the speed is unknown. */
export function estimateSecondsRemaining(uploads: readonly Upload[]): number | undefined {
  const active = uploads.filter(({ state }) => state === "waiting" || state === "sending");
  const left = active.reduce((sum, { size, sent }) => sum + size - sent, 0);
  const perSecond = active.reduce((sum, upload) => sum + upload.perSecond, 0);
  return perSecond > 0 ? Math.max(1, Math.ceil(left / perSecond)) : undefined;
}

/** The number of bytes sent at a point in time. */
export interface ProgressSample {
  at: number;
  sent: number;
}

const SPEED_WINDOW_MS = 8_000;

/** Appends a sample, and drops those outside the averaging window. */
export function appendProgressSample(
  samples: readonly ProgressSample[],
  sample: ProgressSample,
): ProgressSample[] {
  return [...samples.filter(({ at }) => sample.at - at < SPEED_WINDOW_MS), sample];
}

/** Returns the average speed in bytes per second. */
export function averageBytesPerSecond(samples: readonly ProgressSample[]): number {
  const [first, last] = [samples[0], samples.at(-1)];
  if (!first || !last || last.at <= first.at) return 0;
  return Math.max(0, ((last.sent - first.sent) * 1_000) / (last.at - first.at));
}
