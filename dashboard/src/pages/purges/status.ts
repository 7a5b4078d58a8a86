/** Status line for a receipt: what changed, on how many nodes, and which nodes have not responded. */

import type { NodeReceipt, Receipt } from "@wcdn/client";
import { formatQuantity, micros } from "@/format/numbers";
import type { PageStatus } from "@/ui/page-header";
import { slowestUs, unappliedNodes } from "./receipt";
import { words } from "./words";

/** Maximum number of nodes named in the status line. The table lists all of them. */
const MAX_NAMED_NODES = 2;

const { say } = words;

export function receiptStatus(receipt: Receipt): PageStatus {
  const { change, nodes, settled } = receipt;
  const kind = change?.kind ?? "";
  const left = unappliedNodes(receipt);
  const done = nodes.length - left.length;
  if (nodes.length === 0) return { tone: "warn", sentence: say.nobody };
  const begin = `${say.subject(kind, change?.ids ?? 0)} ${say.done(kind)}`;
  if (left.length === 0) {
    const slowest = slowestUs(receipt);
    const within = slowest === null ? "" : say.within(formatQuantity(micros(slowest)));
    const detail = kind === "purge" ? { detail: say.detail.browsers } : {};
    return { tone: "ok", sentence: `${begin} ${say.allOf(done)}${within}`, ...detail };
  }
  const sentence = `${begin} ${say.of(done, nodes.length)}`;
  if (!settled) return { tone: "ok", sentence: sentence + say.waiting(left.length) };
  return {
    tone: "warn",
    sentence: sentence + say.silent(formatNodeNames(left)),
    detail: consequence(kind, left),
  };
}

function formatNodeNames(nodes: readonly NodeReceipt[]): string {
  const some = nodes.slice(0, MAX_NAMED_NODES).map(({ node }) => node);
  const others = nodes.length - some.length;
  if (others > 0) return some.join(", ") + say.and + say.others(others);
  return some.join(say.and);
}

function consequence(kind: string, left: readonly NodeReceipt[]): string {
  if (kind !== "purge" && kind !== "block") return say.detail.other;
  if (left.every(({ state }) => state === "fenced")) return say.detail.fenced;
  return say.detail[kind];
}
