/** Mock pins: most are healthy, one has lost a node, and one exceeds the memory budget. */

import type { Pin } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { HOSTILE } from "../hostile";
import { mockState } from "../mock-state";
import { ago, MINUTE } from "../scenario";
import { commit } from "./purges";

const idOf = (at: number) =>
  `${at.toString(36).padStart(3, "P")}XgyMuh3kzPNKidoGyM9Bn0sjQw0jeHb6hoFFGiA`;

const NOTES = ["front page", "fonts", "app.js 4.2", ...Object.values(HOSTILE), ""];

const pins = mockState(
  () =>
    new Map<string, Pin>(
      Array.from({ length: 318 }, (_, at): [string, Pin] => {
        const id = at === 0 ? "oJijZZEAU6oBTgTYIG9Z2wyXGt3MVgGiGiXr2VsXmOQ" : idOf(at);
        return [id, { id, ...pinStatus(at) }];
      }),
    ),
);

function pinStatus(at: number): Omit<Pin, "id"> {
  const known = { by: at % 3 ? "ci-deploy" : "ops-oncall", pinnedAt: ago((at + 1) * 37 * MINUTE) };
  const note = NOTES[at % NOTES.length] ?? "";
  const held = { expected: 8, held: 8, failed: 0, overBudget: 0, state: "held" };
  if (at === 41) {
    const reason = "asia-pacific-3 is unreachable";
    return { ...known, note, standing: { ...held, held: 7, state: "degraded", reason } };
  }
  if (at === 112) {
    const reason = "sa-east-1 has reached its 64 MiB memory limit for pins";
    return {
      ...known,
      note,
      standing: { ...held, held: 6, overBudget: 2, state: "over_budget", reason },
    };
  }
  if (at === 2) return { ...known, note, standing: { ...held, held: 3, state: "filling" } };
  return { ...known, note, standing: held };
}

export const isPinned = (id: string) => pins.now.has(id);

export const answers: MockHandlers = {
  listPins: ({ state }) => ({
    items: [...pins.now.values()].filter((pin) => !state || pin.standing?.state === state),
  }),
  getPin: ({ id }) => {
    const pin = pins.now.get(id);
    if (!pin) throw new MockApiError(404, "NOT_PINNED", `${id} is not pinned`);
    return pin;
  },
  pin: ({ id, body }) => {
    const note = body?.note ?? "";
    pins.now.set(id, { id, by: "ops-oncall", pinnedAt: new Date().toISOString(), note });
    return { change: commit("pin", 1) };
  },
  unpin: ({ id }) => {
    pins.now.delete(id);
    return { change: commit("unpin", 1) };
  },
};
