import type { NodeReceipt, Receipt } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { receiptStatus } from "./status";

function receipt(states: string[], kind = "purge", ids = 3): Receipt {
  const nodes = states.map((state, index): NodeReceipt => {
    const responded = state === "applied" && { appliedAfterUs: (index + 1) * 31_000 };
    return { node: `eu-west-${index + 1}`, region: "eu-west", state, ...responded };
  });
  return {
    change: { id: "chg_1", kind, ids, by: "ci-deploy" },
    nodes,
    complete: nodes.length > 0 && states.every((value) => value === "applied"),
    settled: !states.includes("pending"),
  };
}

describe("the sentence of a receipt", () => {
  it("says how long the slowest node took", () => {
    expect(receiptStatus(receipt(["applied", "applied"]))).toEqual({
      tone: "ok",
      summary: "3 blobs purged on 2 of 2 edges in 62 ms",
      detail: "A purge does not clear browser caches.",
    });
    expect(receiptStatus(receipt(["applied"], "purge", 0)).summary).toMatch(
      /^Everything purged on 1 of 1 edge/,
    );
  });

  it("does not warn of nodes that may still answer", () => {
    const pageStatus = receiptStatus(receipt(["applied", "pending"]));
    expect(pageStatus).toMatchObject({
      tone: "ok",
      summary: "3 blobs purged on 1 of 2 edges, waiting for 1 edge",
    });
  });

  it("names who has not answered, and what that means to viewers", () => {
    const pageStatus = receiptStatus(receipt(["applied", "unconfirmed"], "purge", 1));
    expect(pageStatus).toEqual({
      tone: "warn",
      summary: "1 blob purged on 1 of 2 edges, no response from eu-west-2",
      detail: "Edges that have not responded may still serve the purged content.",
    });
    expect(receiptStatus(receipt(["lost", "lost", "lost", "applied"])).summary).toContain(
      "no response from eu-west-1, eu-west-2 and 1 other",
    );
    expect(receiptStatus(receipt(["applied", "fenced"])).detail).toContain(
      "cannot return outdated copies",
    );
  });

  it("is never complete where nobody was", () => {
    expect(receiptStatus(receipt([])).tone).toBe("warn");
  });

  it("is about any change", () => {
    expect(receiptStatus(receipt(["applied", "applied"], "block", 1)).summary).toMatch(
      /^1 blob blocked on/,
    );
    expect(receiptStatus(receipt(["applied", "applied"], "origins", 0)).summary).toMatch(
      /^Change applied on/,
    );
  });
});
