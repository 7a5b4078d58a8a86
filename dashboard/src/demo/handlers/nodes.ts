/** Mock nodes. Cordons last until the demo is reloaded. */

import type { Node } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { createMockState } from "../mock-state";
import { NODES } from "../scenario";

const EVENT_LOG_HEAD = "1795733607446:8851";

const mockNodeStore = createMockState(() => new Map(NODES.map((node) => [node.node, node])));

function patchNode(id: string, to: Pick<Node, "cordoned" | "cordonReason">): Node {
  const node = mockNodeStore.value.get(id);
  if (!node) throw new MockApiError(404, "NODE_UNKNOWN", `edge ${id} not found`);
  const changed = { ...node, ...to };
  mockNodeStore.value.set(id, changed);
  return changed;
}

export const handlers: MockHandlers = {
  listNodes: () => ({ head: EVENT_LOG_HEAD, items: [...mockNodeStore.value.values()] }),
  cordonNode: ({ id, body }) =>
    patchNode(id, { cordoned: true, cordonReason: body?.reason || "cordoned manually" }),
  uncordonNode: ({ id }) => patchNode(id, { cordoned: false, cordonReason: null }),
};
