/** Status line for a receipt: what changed, on how many nodes, and which nodes have not responded. */

import type { NodeReceipt, Receipt } from "@wcdn/client";
import { formatQuantity, microsQuantity } from "@/format/numbers";
import type { PageStatus } from "@/ui/page-header";
import { slowestApplyTimeUs, unappliedNodes } from "./receipt";
import { words } from "./words";

/** Maximum number of nodes named in the status line. The table lists all of them. */
const MAX_NODE_NAMES_IN_STATUS = 2;

const { statusText } = words;

export function receiptStatus(receipt: Receipt): PageStatus {
  const { change, nodes, settled } = receipt;
  const kind = change?.kind ?? "";
  const unapplied = unappliedNodes(receipt);
  const done = nodes.length - unapplied.length;
  if (nodes.length === 0) return { tone: "warn", summary: statusText.noNodes };
  const prefix = `${statusText.subject(kind, change?.ids ?? 0)} ${statusText.done(kind)}`;
  if (unapplied.length === 0) {
    const slowest = slowestApplyTimeUs(receipt);
    const within =
      slowest === null ? "" : statusText.within(formatQuantity(microsQuantity(slowest)));
    const detail = kind === "purge" ? { detail: statusText.detail.browsers } : {};
    return { tone: "ok", summary: `${prefix} ${statusText.allOf(done)}${within}`, ...detail };
  }
  const summary = `${prefix} ${statusText.progress(done, nodes.length)}`;
  if (!settled) return { tone: "ok", summary: summary + statusText.waiting(unapplied.length) };
  return {
    tone: "warn",
    summary: summary + statusText.unresponsive(formatNodeNames(unapplied)),
    detail: describeUnappliedImpact(kind, unapplied),
  };
}

function formatNodeNames(nodes: readonly NodeReceipt[]): string {
  const names = nodes.slice(0, MAX_NODE_NAMES_IN_STATUS).map(({ node }) => node);
  const others = nodes.length - names.length;
  if (others > 0) return names.join(", ") + statusText.and + statusText.others(others);
  return names.join(statusText.and);
}

function describeUnappliedImpact(kind: string, unapplied: readonly NodeReceipt[]): string {
  if (kind !== "purge" && kind !== "block") return statusText.detail.other;
  if (unapplied.every(({ state }) => state === "fenced")) return statusText.detail.fenced;
  return statusText.detail[kind];
}
