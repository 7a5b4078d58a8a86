import { describe, expect, it } from "vitest";
import { NODES } from "@/demo/scenario";
import { countUnappliedEvents } from "./node-state";
import { nodesStatus } from "./status";

const healthy = NODES.map((node) => ({ ...node, state: "live", confirmedAgoMs: 400 }));
const [first, latestSample, ...others] = healthy;
if (!first || !latestSample) throw new Error("the demo has nodes");

describe("the sentence of the nodes", () => {
  it("counts them when all is well", () => {
    expect(nodesStatus(healthy)).toEqual({
      tone: "ok",
      summary: "14 edges serving traffic in 4 regions",
    });
    expect(nodesStatus([first]).summary).toBe("1 edge serving traffic");
  });

  it("says which versions run if they differ", () => {
    expect(nodesStatus([{ ...first, version: "0.0.9" }, latestSample, ...others]).detail).toBe(
      "Edges run different versions: 0.1.0 on 13 edges, 0.0.9 on 1 edge.",
    );
  });

  it("names the one that is silent, and since when", () => {
    const unreachable = { ...first, state: "lost", confirmedAgoMs: 480_000 };
    const pageStatus = nodesStatus(
      [unreachable, latestSample, ...others],
      Date.parse("2026-12-22T03:12:00Z"),
    );
    expect(pageStatus.summary).toBe(
      "13 of 14 edges serving traffic, eu-west-1 unreachable for 8 minutes",
    );
    expect(pageStatus.detail).toContain("after 03:04");
  });

  it("tells those that were cordoned from those that are sick", () => {
    const pageStatus = nodesStatus([{ ...first, cordoned: true }, latestSample, ...others]);
    expect(pageStatus).toEqual({
      tone: "warn",
      summary: "13 of 14 edges serving traffic, 1 cordoned",
    });
  });

  it("says first where nobody serves", () => {
    const nodes = healthy.map((node) => ({ ...node, cordoned: node.region === "sa-east" }));
    expect(nodesStatus(nodes)).toMatchObject({
      tone: "bad",
      summary: "No edges are serving traffic in sa-east",
    });
  });

  it("says so if there is none", () => {
    expect(nodesStatus([]).summary).toBe("No edges connected");
  });
});

describe("how far a node is behind", () => {
  it("is counted in changes of the same log", () => {
    expect(countUnappliedEvents("7:8842", "7:8851")).toBe(9);
    expect(countUnappliedEvents("7:8852", "7:8851")).toBe(0);
  });

  it("is not known of another log, or of none", () => {
    expect(countUnappliedEvents("6:8842", "7:8851")).toBeUndefined();
    expect(countUnappliedEvents(null, "7:8851")).toBeUndefined();
    expect(countUnappliedEvents("<b>", "<b>")).toBeUndefined();
  });
});
