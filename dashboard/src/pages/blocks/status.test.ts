import { describe, expect, it } from "vitest";
import { blocksStatus } from "./status";

const block = (by: string, blockedAt: string) => ({ id: by, by, blockedAt });

describe("the sentence of blocks", () => {
  it("says who did so last", () => {
    const blocks = [
      block("trust-desk", "2026-12-22T02:51:00Z"),
      block("ops", "2026-12-21T02:51:00Z"),
    ];
    expect(blocksStatus(blocks, false, new Date("2026-12-22T03:12:00Z"))).toEqual({
      summary: "2 IDs blocked",
      detail:
        "Edges return HTTP 451 for blocked IDs. The latest block was added by trust-desk 21 minutes ago.",
    });
  });

  it("does not call the latest what may not be", () => {
    expect(blocksStatus([block("ops", "2026-12-21T02:51:00Z")], true)).toEqual({
      summary: "More than 1 ID blocked",
    });
    expect(blocksStatus([]).summary).toBe("0 IDs blocked");
  });
});
