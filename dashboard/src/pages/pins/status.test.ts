import type { Pin } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { pinsStatus } from "./status";

function pins(...states: (string | undefined)[]): Pin[] {
  return states.map((state, index) => {
    const standing = state && { state, expected: 8, held: 8, failed: 0, overBudget: 0 };
    return { id: String(index), by: "ops", ...(standing && { standing }) };
  });
}

describe("the sentence of pins", () => {
  it("is quiet when all are held", () => {
    expect(pinsStatus(pins("held", "held"))).toEqual({
      tone: "ok",
      summary: "2 blobs pinned, cached in every region",
    });
    expect(pinsStatus([]).summary).toBe("0 blobs pinned");
  });

  it("does not count as held what no node has told of", () => {
    expect(pinsStatus(pins("held", undefined)).summary).toBe(
      "2 blobs pinned, 1 still being fetched",
    );
  });

  it("says first what somebody has to look at", () => {
    const pageStatus = pinsStatus(pins("held", "filling", "degraded", "over_budget"), true);
    expect(pageStatus).toMatchObject({
      tone: "warn",
      summary: "More than 4 blobs pinned, 2 missing from some edges",
    });
    expect(pageStatus.detail).toContain("memory limit for pinned blobs");
  });
});
