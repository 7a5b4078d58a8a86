/** Mock blocks, most of them from one imported list. */

import type { Block } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { HOSTILE_STRINGS } from "../hostile";
import { createMockState } from "../mock-state";
import { isoTimeAgo, MINUTE_MS } from "../scenario";
import { recordCacheChange } from "./purges";

const mockBlockedBlobId = (index: number) =>
  `${index.toString(36).padStart(3, "B")}kzPNKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCXA`;

const BLOCK_REASONS = [
  "takedown 2026-311",
  "court order 2026/117",
  ...Object.values(HOSTILE_STRINGS),
  "",
];

const mockBlockStore = createMockState(
  () =>
    new Map<string, Block>(
      Array.from({ length: 1_204 }, (_, index): [string, Block] => {
        const id = mockBlockedBlobId(index);
        const reason =
          index < 12 ? BLOCK_REASONS[index % BLOCK_REASONS.length] : "takedown 2026-311";
        return [
          id,
          {
            id,
            reason: reason ?? "",
            by: "trust-desk",
            blockedAt: isoTimeAgo((21 + index) * MINUTE_MS),
          },
        ];
      }),
    ),
);

export const isBlocked = (id: string) => mockBlockStore.value.has(id);

const PAGE_SIZE = 1_000;

export const handlers: MockHandlers = {
  listBlocks: ({ cursor }) => {
    const from = Number(cursor ?? 0);
    const items = [...mockBlockStore.value.values()].slice(from, from + PAGE_SIZE);
    return {
      items,
      next: from + PAGE_SIZE < mockBlockStore.value.size ? String(from + PAGE_SIZE) : null,
    };
  },
  importBlocks: ({ body, dryRun, lenient, reason }) => {
    const lines = String(body).split("\n").filter(Boolean);
    const read = lines.map((text, index) => {
      const [id = "", ...cause] = text.trim().split(/\s+/);
      return { id, why: cause.join(" ") || reason || "", number: index + 1, text };
    });
    const valid = read.filter(({ id }) => /^[\w-]{43}$/.test(id));
    const damaged = read.filter((line) => !valid.includes(line));
    if (damaged[0] && String(lenient) !== "true") {
      throw new MockApiError(400, "INVALID", `line ${damaged[0].number} does not contain an ID`);
    }
    const fresh = valid.filter(({ id }) => !mockBlockStore.value.has(id));
    const isDry = String(dryRun) === "true";
    const blockedAt = new Date().toISOString();
    if (!isDry) {
      for (const { id, why: reason } of fresh)
        mockBlockStore.value.set(id, { id, reason, by: "ops-oncall", blockedAt });
    }
    return {
      lines: lines.length,
      blocked: fresh.length,
      already: valid.length - fresh.length,
      allowed: 0,
      damaged: damaged.length,
      damagedLines: damaged.map(({ number, text }) => ({
        number,
        text,
        problem: "does not contain an ID",
      })),
      notServed: { hashed: 0, ipfs: 0, ipns: 0 },
      changes: isDry || fresh.length === 0 ? [] : [recordCacheChange("block", fresh.length)],
    };
  },
  block: ({ id, body }) => {
    const blockedAt = new Date().toISOString();
    mockBlockStore.value.set(id, { id, reason: body?.reason ?? "", by: "ops-oncall", blockedAt });
    return { change: recordCacheChange("block", 1) };
  },
  unblock: ({ id }) => {
    mockBlockStore.value.delete(id);
    return { change: recordCacheChange("unblock", 1) };
  },
};
