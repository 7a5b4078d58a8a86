/** Status line of the Origins page: how many origins are available, and why one is not. */

import type { OriginHealth } from "@wcdn/client";
import { escapeInvisible } from "@/format/escape";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

/** Maximum length of a reason in the status line. The origin's row shows more. */
const MAX_REASON_CHARS = 90;

const { say, states } = words;

/** Returns whether an origin is out of rotation. */
export const isUnavailable = ({ state }: OriginHealth) =>
  state === "ejected" || state === "unhealthy";

export function originsStatus(items: readonly OriginHealth[]): PageStatus {
  const aggregators = items.filter(({ kind }) => kind === "aggregator");
  const publishers = items.filter(({ kind }) => kind === "publisher");
  const out = aggregators.filter(isUnavailable);
  const serving = aggregators.length - out.length;
  const uploads = describePublishers(publishers);
  if (aggregators.length === 0) {
    return { tone: "warn", sentence: say.none, detail: uploads ?? words.noneDetail };
  }
  if (serving === 0) return { tone: "bad", sentence: say.nobody, detail: say.nobodyDetail };
  const [first] = out;
  if (!first) {
    const sentence = say.all(aggregators.length);
    return uploads ? { tone: "warn", sentence, detail: uploads } : { tone: "ok", sentence };
  }
  const told =
    out.length === 1
      ? say.out(first.name, states[first.state] ?? first.state, truncateReason(first.reason ?? ""))
      : say.manyOut(out.map(({ name }) => name).join(", "));
  return {
    tone: "warn",
    sentence: say.some(serving, aggregators.length) + told,
    detail: [out.length === 1 && say.others, uploads].filter(Boolean).join(" "),
  };
}

/** Describes unavailable publishers, or returns undefined if all are available. */
function describePublishers(publishers: readonly OriginHealth[]): string | undefined {
  const serving = publishers.filter((it) => !isUnavailable(it)).length;
  if (serving === publishers.length) return undefined;
  return serving === 0 ? say.noPublisher : say.publishers(serving, publishers.length);
}

function truncateReason(reason: string): string {
  const plain = escapeInvisible(reason).replace(/\.$/, "");
  const letters = [...plain];
  return letters.length > MAX_REASON_CHARS
    ? `${letters.slice(0, MAX_REASON_CHARS).join("")}…`
    : plain;
}
