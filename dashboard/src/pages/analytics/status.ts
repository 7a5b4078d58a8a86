/** Status line of the Analytics page: request volume, compared with the previous period. */

import type { Traffic } from "@wcdn/client";
import type { TimeRange } from "@/api/view";
import { byteQuantity, countQuantity, formatQuantity, percentQuantity } from "@/format/numbers";
import { errorRate, hitRate } from "@/format/traffic";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

/** Error rate at which the status line reports that requests are failing. */
const ERROR_RATE_THRESHOLD = 0.05;

const { statusText } = words;

export function analyticsStatus(
  { total, before }: Pick<Traffic, "total" | "before">,
  range: TimeRange,
): PageStatus {
  const when = statusText.ranges[range];
  if (total.requests === 0) {
    const previousNote =
      before.requests > 0 &&
      statusText.previousRequests(formatQuantity(countQuantity(before.requests)));
    return {
      tone: previousNote ? "warn" : "ok",
      summary: statusText.noRequests(when),
      ...(previousNote && { detail: previousNote }),
    };
  }
  const requests = statusText.requests(formatQuantity(countQuantity(total.requests)), when);
  const failureRatio = errorRate(total) ?? 0;
  const isFailing = failureRatio >= ERROR_RATE_THRESHOLD;
  const hits = hitRate(total);
  const detail = [
    isFailing && `${requests}${describePercentChange(total.requests, before.requests)}.`,
    hits !== null && statusText.hits(formatQuantity(percentQuantity(hits))),
    // Not shown as a ratio: every region fetches each upload, even if no viewer requests it.
    // Origin traffic is recorded only where cache hits are.
    hits !== null &&
      total.bytes > 0 &&
      statusText.sent(
        formatQuantity(byteQuantity(total.bytes)),
        formatQuantity(byteQuantity(total.originBytes)),
      ),
  ];
  return {
    tone: isFailing ? "bad" : "ok",
    summary: isFailing
      ? statusText.failing(formatQuantity(percentQuantity(failureRatio)))
      : requests + describePercentChange(total.requests, before.requests),
    detail: detail.filter(Boolean).join(" "),
  };
}

function describePercentChange(now: number, before: number): string {
  if (before === 0) return statusText.noBaseline;
  const ratio = Math.round((Math.abs(now - before) / before) * 100);
  if (ratio === 0) return statusText.unchanged;
  const text = `${ratio.toLocaleString("en")} %`;
  return now > before ? statusText.increase(text) : statusText.decrease(text);
}
