/** Nodes, which can be cordoned as long as the demo runs. */

import type { Node } from "@wcdn/client";
import { type Answers, Refusal } from "../control-plane";
import { remembered } from "../memory";
import { NODES } from "../night";

const HEAD = "1795733607446:8851";

const nodes = remembered(() => new Map(NODES.map((node) => [node.node, node])));

function change(id: string, to: Pick<Node, "cordoned" | "cordonReason">): Node {
  const node = nodes.now.get(id);
  if (!node) throw new Refusal(404, "NODE_UNKNOWN", `node ${id} not found`);
  const changed = { ...node, ...to };
  nodes.now.set(id, changed);
  return changed;
}

export const answers: Answers = {
  listNodes: () => ({ head: HEAD, items: [...nodes.now.values()] }),
  cordonNode: ({ id, body }) =>
    change(id, { cordoned: true, cordonReason: body?.reason || "cordoned manually" }),
  uncordonNode: ({ id }) => change(id, { cordoned: false, cordonReason: null }),
};
