/** Status line of the Uploads page: whether the tab can be closed, and how many uploads need attention. */

import { formatDuration } from "@/format/times";
import type { PageStatus } from "@/ui/page-header";
import { secondsLeft, stageOf, type Upload } from "./upload";
import { words } from "./words";

const { say } = words;

export function uploadsStatus(uploads: readonly Upload[]): PageStatus {
  const number = (is: (upload: Upload) => boolean) => uploads.filter(is).length;
  const needing = number((it) => stageOf(it) === "needs you");
  const sending = number(({ state }) => state === "sending" || state === "waiting");
  const paused = number(({ state }) => state === "paused");
  const going = number((it) => it.state === "sent" && stageOf(it) === "under way");
  if (uploads.length === 0) return { tone: "ok", sentence: say.nothing };
  const left = secondsLeft(uploads);
  const parts = [
    sending > 0 && say.uploading(sending),
    left !== undefined && say.left(formatDuration(left * 1_000)),
    paused > 0 && say.paused(paused),
    going > 0 && say.goesOn(going),
    needing > 0 && say.need(needing),
  ].filter(Boolean);
  const detail =
    (sending > 0 && say.keepOpen) ||
    (paused > 0 && say.pausedDetail) ||
    (going > 0 && needing === 0 && say.goesOnDetail);
  return {
    tone: needing > 0 ? "warn" : "ok",
    sentence: parts.join(", ") || say.served(uploads.length),
    ...(detail && { detail }),
  };
}
