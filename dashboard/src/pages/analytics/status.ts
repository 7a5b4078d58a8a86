/** Status line of the Analytics page: request volume, compared with the previous period. */

import type { Traffic } from "@wcdn/client";
import type { Range } from "@/api/view";
import { bytes, count, formatQuantity, percent } from "@/format/numbers";
import { errorRate, hitRate } from "@/format/traffic";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

/** Error rate at which the status line reports that requests are failing. */
const ERROR_RATE_THRESHOLD = 0.05;

const { say } = words;

export function analyticsStatus(
  { total, before }: Pick<Traffic, "total" | "before">,
  range: Range,
): PageStatus {
  const when = say.ranges[range];
  if (total.requests === 0) {
    const had = before.requests > 0 && say.nothingBefore(formatQuantity(count(before.requests)));
    return { tone: had ? "warn" : "ok", sentence: say.nothing(when), ...(had && { detail: had }) };
  }
  const requests = say.requests(formatQuantity(count(total.requests)), when);
  const failing = errorRate(total) ?? 0;
  const isFailing = failing >= ERROR_RATE_THRESHOLD;
  const hits = hitRate(total);
  const detail = [
    isFailing && `${requests}${describeChange(total.requests, before.requests)}.`,
    hits !== null && say.hits(formatQuantity(percent(hits))),
    // Not shown as a ratio: every region fetches each upload, even if no viewer requests it.
    total.bytes > 0 &&
      say.sent(formatQuantity(bytes(total.bytes)), formatQuantity(bytes(total.originBytes))),
  ];
  return {
    tone: isFailing ? "bad" : "ok",
    sentence: isFailing
      ? say.failing(formatQuantity(percent(failing)))
      : requests + describeChange(total.requests, before.requests),
    detail: detail.filter(Boolean).join(" "),
  };
}

function describeChange(now: number, before: number): string {
  if (before === 0) return say.first;
  const share = Math.round((Math.abs(now - before) / before) * 100);
  if (share === 0) return say.same;
  const told = `${share.toLocaleString("en")} %`;
  return now > before ? say.more(told) : say.less(told);
}
