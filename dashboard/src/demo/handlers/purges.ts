/** Mock purges. One is still waiting for the unreachable node. */

import type { AuditEntry, NodeReceipt, Receipt } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { HOSTILE_STRINGS } from "../hostile";
import { createMockState } from "../mock-state";
import { isoTimeAgo, MINUTE_MS, NODES, seededNoise } from "../scenario";
import { handlers as log } from "./audit";

const SAMPLE_BLOB_IDS = [
  "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8",
  "oJijZZEAU6oBTgTYIG9Z2wyXGt3MVgGiGiXr2VsXmOQ",
];

interface MockCacheChange {
  id: string;
  minutes: number;
  by: string;
  ids: number;
  kind?: string;
  detail: Record<string, unknown>;
}

/** Purges, newest first. Changes made during the demo are prepended. */
const mockCacheChangeStore = createMockState((): MockCacheChange[] => [
  mockCacheChange("chg_06h9hdpt44egna0vs5gtfe96", 2, "ci-deploy", 3, {
    ids: 3,
    some: SAMPLE_BLOB_IDS,
  }),
  mockCacheChange("chg_06h9hb2m1xk3w8c5p7r9j09t", 25, "docs-bot", 412, {
    files: `vault ${JSON.stringify(HOSTILE_STRINGS.markup)}`,
  }),
  mockCacheChange("chg_06h9h7zz5t2v4b6n8m0qa7n3", 41, "ops-oncall", 1, {
    ids: 1,
    some: [SAMPLE_BLOB_IDS[0]],
    force: true,
  }),
  mockCacheChange("chg_06h9h1c7r3x5z8k2m4p6xyyk", 116, HOSTILE_STRINGS.bidiOverride, 640, {
    files: `prefix ${JSON.stringify(HOSTILE_STRINGS.long)}`,
  }),
  mockCacheChange("chg_06h9g5w9q1s3d5f7g9h1pene", 308, "ops-oncall", 0, { all: true }),
]);

function mockCacheChange(
  id: string,
  minutes: number,
  by: string,
  ids: number,
  detail: Record<string, unknown>,
): MockCacheChange {
  return { id, minutes, by, ids, detail };
}

/** Records a change made in the demo, so that it has a receipt. */
export function recordCacheChange(kind: string, ids: number) {
  const id = `chg_06h9j${mockCacheChangeStore.value.length.toString(36).padStart(2, "0")}x5d7f9h2k4m6p8r`;
  mockCacheChangeStore.value.unshift({
    id,
    minutes: 0,
    by: "ops-oncall",
    ids,
    kind,
    detail: { ids, some: SAMPLE_BLOB_IDS },
  });
  return findCacheChange(id);
}

function findCacheChange(id: string) {
  const item = mockCacheChangeStore.value.find((created) => created.id === id);
  if (!item) throw new MockApiError(404, "CHANGE_UNKNOWN", `change ${id} not found`);
  const position = `1795733607446:${8_860 - mockCacheChangeStore.value.indexOf(item)}`;
  return {
    id,
    kind: item.kind ?? "purge",
    by: item.by,
    ids: item.ids,
    committedAt: isoTimeAgo(item.minutes * MINUTE_MS),
    first: position,
    last: position,
  };
}

function mockReceipt(id: string): Receipt {
  const change = findCacheChange(id);
  // The node became unreachable eight minutes ago, so it applied only earlier purges.
  const isLate = Date.parse(change.committedAt) > Date.now() - 8 * MINUTE_MS;
  const nodes = NODES.map(({ node, region, state }, index): NodeReceipt => {
    if (isLate && state !== "live") return { node, region, state: "unconfirmed" };
    const distance = { "eu-west": 31, "us-west": 84, "asia-pacific": 142, "sa-east": 118 }[region];
    return {
      node,
      region,
      state: "applied",
      appliedAfterUs: Math.round(
        ((distance ?? 50) + 9 * (1 + seededNoise(index, change.ids))) * 1_000,
      ),
      outcome: {
        fillsMarked: 0,
        memoryRemoved: 1 + (index % 3),
        redis: "removed",
        redisRemoved: index % 4 === 0 ? 3 : 0,
        readBack: "clean",
      },
    };
  });
  const complete = nodes.every(({ state }) => state === "applied");
  return { change, nodes, complete, settled: true };
}

export const handlers: MockHandlers = {
  listAudit: (params) => {
    if (params.action === "purge") return { items: mockCacheChangeStore.value.map(toAuditEntry) };
    return log.listAudit?.(params) ?? { items: [] };
  },
  getReceipt: ({ id }) => mockReceipt(id),
  getPurge: ({ id }) => mockReceipt(id),
  purge: ({ body }) => {
    const matched = body.ids?.length ?? (body.all ? 0 : 412);
    if (body.dryRun) return { matched };
    return { matched, purge: recordCacheChange("purge", matched) };
  },
  purgeOne: () => ({ purge: recordCacheChange("purge", 1) }),
};

function toAuditEntry({ id, by, detail, minutes }: MockCacheChange, at: number): AuditEntry {
  return {
    seq: 1_842 - at * 7,
    at: isoTimeAgo(minutes * MINUTE_MS),
    class: "operation",
    action: "purge",
    outcome: "done",
    count: 1,
    target: id,
    keyName: by,
    keyId: "80zvfasma4",
    address: "192.0.2.17",
    detail: { ...detail, change: id, position: `1795733607446:${8_860 - at}` },
    hash: "9f2c",
    previous: "9f2b",
  };
}
