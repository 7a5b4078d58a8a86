/** The sentence of analytics: how much was asked for, and how that compares. */

import type { Traffic } from "@wcdn/client";
import type { Range } from "@/api/view";
import { bytes, count, percent, text } from "@/format/numbers";
import { errorRate, hitRate } from "@/format/traffic";
import type { Said } from "@/ui/page-header";
import { words } from "./words";

/** So many of a hundred requests that fail are no accident. */
const FAILING = 0.05;

const { say } = words;

export function sentence({ total, before }: Pick<Traffic, "total" | "before">, range: Range): Said {
  const when = say.ranges[range];
  if (total.requests === 0) {
    const had = before.requests > 0 && say.nothingBefore(text(count(before.requests)));
    return { tone: had ? "warn" : "ok", sentence: say.nothing(when), ...(had && { detail: had }) };
  }
  const requests = say.requests(text(count(total.requests)), when);
  const failing = errorRate(total) ?? 0;
  const isFailing = failing >= FAILING;
  const hits = hitRate(total);
  const detail = [
    isFailing && `${requests}${compared(total.requests, before.requests)}.`,
    hits !== null && say.hits(text(percent(hits))),
    // No share: what is uploaded is fetched by every region, also where nobody asks for it.
    total.bytes > 0 && say.sent(text(bytes(total.bytes)), text(bytes(total.originBytes))),
  ];
  return {
    tone: isFailing ? "bad" : "ok",
    sentence: isFailing
      ? say.failing(text(percent(failing)))
      : requests + compared(total.requests, before.requests),
    detail: detail.filter(Boolean).join(" "),
  };
}

function compared(now: number, before: number): string {
  if (before === 0) return say.first;
  const share = Math.round((Math.abs(now - before) / before) * 100);
  if (share === 0) return say.same;
  const told = `${share.toLocaleString("en")} %`;
  return now > before ? say.more(told) : say.less(told);
}
