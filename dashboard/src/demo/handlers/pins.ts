/** Mock pins: most are healthy, one has lost a node, and one exceeds the memory budget. */

import type { Pin } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { HOSTILE_STRINGS } from "../hostile";
import { createMockState } from "../mock-state";
import { isoTimeAgo, MINUTE_MS } from "../scenario";
import { recordCacheChange } from "./purges";

const mockPinnedBlobId = (index: number) =>
  `${index.toString(36).padStart(3, "P")}XgyMuh3kzPNKidoGyM9Bn0sjQw0jeHb6hoFFGiA`;

const PIN_NOTES = ["front page", "fonts", "app.js 4.2", ...Object.values(HOSTILE_STRINGS), ""];

const mockPinStore = createMockState(
  () =>
    new Map<string, Pin>(
      Array.from({ length: 318 }, (_, index): [string, Pin] => {
        const id =
          index === 0 ? "oJijZZEAU6oBTgTYIG9Z2wyXGt3MVgGiGiXr2VsXmOQ" : mockPinnedBlobId(index);
        return [id, { id, ...pinStatus(index) }];
      }),
    ),
);

function pinStatus(index: number): Omit<Pin, "id"> {
  const base = {
    by: index % 3 ? "ci-deploy" : "ops-oncall",
    pinnedAt: isoTimeAgo((index + 1) * 37 * MINUTE_MS),
  };
  const note = PIN_NOTES[index % PIN_NOTES.length] ?? "";
  const held = { expected: 8, held: 8, failed: 0, overBudget: 0, state: "held" };
  if (index === 41) {
    const reason = "asia-pacific-3 is unreachable";
    return { ...base, note, standing: { ...held, held: 7, state: "degraded", reason } };
  }
  if (index === 112) {
    const reason = "sa-east-1 has reached its 64 MiB memory limit for pins";
    return {
      ...base,
      note,
      standing: { ...held, held: 6, overBudget: 2, state: "over_budget", reason },
    };
  }
  if (index === 2) return { ...base, note, standing: { ...held, held: 3, state: "filling" } };
  return { ...base, note, standing: held };
}

export const isPinned = (id: string) => mockPinStore.value.has(id);

export const handlers: MockHandlers = {
  listPins: ({ state }) => ({
    items: [...mockPinStore.value.values()].filter(
      (pin) => !state || pin.standing?.state === state,
    ),
  }),
  getPin: ({ id }) => {
    const pin = mockPinStore.value.get(id);
    if (!pin) throw new MockApiError(404, "NOT_PINNED", `${id} is not pinned`);
    return pin;
  },
  pin: ({ id, body }) => {
    const note = body?.note ?? "";
    mockPinStore.value.set(id, { id, by: "ops-oncall", pinnedAt: new Date().toISOString(), note });
    return { change: recordCacheChange("pin", 1) };
  },
  unpin: ({ id }) => {
    mockPinStore.value.delete(id);
    return { change: recordCacheChange("unpin", 1) };
  },
};
