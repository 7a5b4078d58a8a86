import type { Explanation, File, NodeHolding } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { explorerStatus } from "./status";

const NOW = new Date("2026-12-21T03:00:00Z");

function holding(region: string, tier: string | null, verified = "full"): NodeHolding {
  const existing = { blocked: false, pinned: false, partial: false, length: 10 };
  return { node: `${region}-1`, region, holding: { ...existing, tier, verified } };
}

function statusText(nodes: NodeHolding[], more: Partial<Explanation> = {}, file?: Partial<File>) {
  const explanation = { id: "x", blocked: false, pinned: false, nodes, ...more };
  return explorerStatus({ explanation, isPatch: false, file: file as File }, NOW);
}

describe("the sentence of the explorer", () => {
  it("says where it is held, and what the bytes are worth", () => {
    expect(statusText([holding("a", "memory", "attested"), holding("b", "redis")])).toEqual({
      tone: "ok",
      summary: "This blob is cached in 2 of 2 regions, fully verified",
      detail: "",
    });
    const half = statusText([holding("a", "memory", "origin"), holding("b", null)]);
    expect(half).toMatchObject({
      tone: "warn",
      summary: "This blob is cached in 1 of 2 regions, not verified",
    });
  });

  it("says first that it is withheld", () => {
    expect(statusText([holding("a", "memory")], { blocked: true })).toMatchObject({
      tone: "warn",
      summary: "This blob is blocked",
    });
  });

  it("does not claim that it is nowhere: no edge has it now", () => {
    const pageStatus = statusText([
      holding("a", null),
      { node: "b-1", region: "b", unanswered: "late" },
    ]);
    expect(pageStatus.summary).toBe("This blob is not cached on any edge");
    expect(pageStatus.detail).toContain("1 edge did not respond.");
  });

  it("says when a file ends, or that it has", () => {
    const end = (endsAt: string) => statusText([holding("a", null)], {}, { name: "a.jpg", endsAt });
    expect(end("2027-03-14T00:00:00Z").detail).toContain(
      "This blob's storage on Walrus expires on 14 Mar 2027 (in 82 days).",
    );
    expect(end("2026-12-01T00:00:00Z")).toMatchObject({
      tone: "warn",
      detail: "This blob's storage on Walrus expired on 1 Dec, so origins no longer have it.",
    });
  });
});
