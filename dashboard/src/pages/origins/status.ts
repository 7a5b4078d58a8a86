/** Status line of the Origins page: how many origins are available, and why one is not. */

import type { OriginHealth } from "@wcdn/client";
import { escapeInvisible } from "@/format/escape";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

/** Maximum length of a reason in the status line. The origin's row shows more. */
const MAX_REASON_CHARS = 90;

const { statusText, states } = words;

/** Returns whether an origin is out of rotation. */
export const isUnavailable = ({ state }: OriginHealth) =>
  state === "ejected" || state === "unhealthy";

export function originsStatus(items: readonly OriginHealth[]): PageStatus {
  const aggregators = items.filter(({ kind }) => kind === "aggregator");
  const publishers = items.filter(({ kind }) => kind === "publisher");
  const unavailable = aggregators.filter(isUnavailable);
  const serving = aggregators.length - unavailable.length;
  const uploads = describePublishers(publishers);
  if (aggregators.length === 0) {
    return { tone: "warn", summary: statusText.none, detail: uploads ?? words.noneDetail };
  }
  if (serving === 0)
    return {
      tone: "bad",
      summary: statusText.noneAvailable,
      detail: statusText.noneAvailableDetail,
    };
  const [first] = unavailable;
  if (!first) {
    const summary = statusText.allAvailable(aggregators.length);
    return uploads ? { tone: "warn", summary, detail: uploads } : { tone: "ok", summary };
  }
  const text =
    unavailable.length === 1
      ? statusText.unavailable(
          first.name,
          states[first.state] ?? first.state,
          truncateReason(first.reason ?? ""),
        )
      : statusText.manyUnavailable(unavailable.map(({ name }) => name).join(", "));
  return {
    tone: "warn",
    summary: statusText.someAvailable(serving, aggregators.length) + text,
    detail: [unavailable.length === 1 && statusText.others, uploads].filter(Boolean).join(" "),
  };
}

/** Describes unavailable publishers, or returns undefined if all are available. */
function describePublishers(publishers: readonly OriginHealth[]): string | undefined {
  const serving = publishers.filter((origin) => !isUnavailable(origin)).length;
  if (serving === publishers.length) return undefined;
  return serving === 0 ? statusText.noPublisher : statusText.publishers(serving, publishers.length);
}

function truncateReason(reason: string): string {
  const plain = escapeInvisible(reason).replace(/\.$/, "");
  const characters = [...plain];
  return characters.length > MAX_REASON_CHARS
    ? `${characters.slice(0, MAX_REASON_CHARS).join("")}…`
    : plain;
}
