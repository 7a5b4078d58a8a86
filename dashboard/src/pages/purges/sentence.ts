/** The sentence of a receipt: what is gone, from how many nodes, and who has not answered. */

import type { NodeReceipt, Receipt } from "@wcdn/client";
import { micros, text } from "@/format/numbers";
import type { Said } from "@/ui/page-header";
import { missing, slowestUs } from "./receipt";
import { words } from "./words";

/** So many are called by their names; the table has all of them. */
const NAMED = 2;

const { say } = words;

export function reached(receipt: Receipt): Said {
  const { change, nodes, settled } = receipt;
  const kind = change?.kind ?? "";
  const left = missing(receipt);
  const done = nodes.length - left.length;
  if (nodes.length === 0) return { tone: "warn", sentence: say.nobody };
  const begin = `${say.subject(kind, change?.ids ?? 0)} ${say.done(kind)}`;
  if (left.length === 0) {
    const slowest = slowestUs(receipt);
    const within = slowest === null ? "" : say.within(text(micros(slowest)));
    const detail = kind === "purge" ? { detail: say.detail.browsers } : {};
    return { tone: "ok", sentence: `${begin} ${say.allOf(done)}${within}`, ...detail };
  }
  const sentence = `${begin} ${say.of(done, nodes.length)}`;
  if (!settled) return { tone: "ok", sentence: sentence + say.waiting(left.length) };
  return {
    tone: "warn",
    sentence: sentence + say.silent(names(left)),
    detail: consequence(kind, left),
  };
}

function names(nodes: readonly NodeReceipt[]): string {
  const some = nodes.slice(0, NAMED).map(({ node }) => node);
  const others = nodes.length - some.length;
  if (others > 0) return some.join(", ") + say.and + say.others(others);
  return some.join(say.and);
}

function consequence(kind: string, left: readonly NodeReceipt[]): string {
  if (kind !== "purge" && kind !== "block") return say.detail.other;
  if (left.every(({ state }) => state === "fenced")) return say.detail.fenced;
  return say.detail[kind];
}
