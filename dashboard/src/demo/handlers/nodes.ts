/** Mock nodes and regions. Cordons and drains last until the demo is reloaded. */

import type { Node, RegionStatus } from "@wcdn/client";
import { isServing } from "@/format/nodes";
import { MockApiError, type MockHandlers } from "../control-plane";
import { createMockState } from "../mock-state";
import { NODES, REGIONS } from "../scenario";

const EVENT_LOG_HEAD = "1795733607446:8851";

const mockNodeStore = createMockState(() => new Map(NODES.map((node) => [node.node, node])));

function patchNode(id: string, to: Pick<Node, "cordoned" | "cordonReason">): Node {
  const node = mockNodeStore.value.get(id);
  if (!node) throw new MockApiError(404, "NODE_UNKNOWN", `edge ${id} not found`);
  const changed = { ...node, ...to };
  mockNodeStore.value.set(id, changed);
  return changed;
}

const drainReasons = createMockState(() => new Map<string, string>());

function regionStatus(region: string): RegionStatus {
  const nodes = [...mockNodeStore.value.values()].filter((node) => node.region === region);
  const servingEdges = nodes.filter(isServing).length;
  const availability = servingEdges > 0 ? "serving" : "unavailable";
  return {
    region,
    state: drainReasons.value.has(region) ? "drained" : availability,
    edges: nodes.length,
    servingEdges,
    connectedEdges: nodes.filter((node) => node.hasSession).length,
    drainReason: drainReasons.value.get(region) || null,
  };
}

export const handlers: MockHandlers = {
  listNodes: () => ({ head: EVENT_LOG_HEAD, items: [...mockNodeStore.value.values()] }),
  cordonNode: ({ id, body }) =>
    patchNode(id, { cordoned: true, cordonReason: body?.reason || "cordoned manually" }),
  uncordonNode: ({ id }) => patchNode(id, { cordoned: false, cordonReason: null }),
  listRegions: () => ({ items: REGIONS.map(({ name }) => regionStatus(name)) }),
  drainRegion: ({ id, body }) => {
    drainReasons.value.set(id, body?.reason ?? "");
    return regionStatus(id);
  },
  resumeRegion: ({ id }) => {
    drainReasons.value.delete(id);
    return regionStatus(id);
  },
};
