import type { Pin } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { pinsStatus } from "./status";

function pins(...states: (string | undefined)[]): Pin[] {
  return states.map((state, at) => {
    const standing = state && { state, expected: 8, held: 8, failed: 0, overBudget: 0 };
    return { id: String(at), by: "ops", ...(standing && { standing }) };
  });
}

describe("the sentence of pins", () => {
  it("is quiet when all are held", () => {
    expect(pinsStatus(pins("held", "held"))).toEqual({
      tone: "ok",
      sentence: "2 blobs pinned, cached in every region",
    });
    expect(pinsStatus([]).sentence).toBe("0 blobs pinned");
  });

  it("does not count as held what no node has told of", () => {
    expect(pinsStatus(pins("held", undefined)).sentence).toBe(
      "2 blobs pinned, 1 still being fetched",
    );
  });

  it("says first what somebody has to look at", () => {
    const said = pinsStatus(pins("held", "filling", "degraded", "over_budget"), true);
    expect(said).toMatchObject({
      tone: "warn",
      sentence: "More than 4 blobs pinned, 2 missing from some nodes",
    });
    expect(said.detail).toContain("memory limit for pinned blobs");
  });
});
