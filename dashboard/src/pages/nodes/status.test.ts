import { describe, expect, it } from "vitest";
import { NODES } from "@/demo/scenario";
import { eventLag } from "./node-state";
import { nodesStatus } from "./status";

const well = NODES.map((node) => ({ ...node, state: "live", confirmedAgoMs: 400 }));
const [first, second, ...others] = well;
if (!first || !second) throw new Error("the demo has nodes");

describe("the sentence of the nodes", () => {
  it("counts them when all is well", () => {
    expect(nodesStatus(well)).toEqual({
      tone: "ok",
      sentence: "14 nodes serving traffic in 4 regions",
    });
    expect(nodesStatus([first]).sentence).toBe("1 node serving traffic");
  });

  it("says which versions run if they differ", () => {
    expect(nodesStatus([{ ...first, version: "0.0.9" }, second, ...others]).detail).toBe(
      "Nodes run different versions: 0.1.0 on 13 nodes, 0.0.9 on 1 node.",
    );
  });

  it("names the one that is silent, and since when", () => {
    const silent = { ...first, state: "lost", confirmedAgoMs: 480_000 };
    const said = nodesStatus([silent, second, ...others], Date.parse("2026-12-22T03:12:00Z"));
    expect(said.sentence).toBe(
      "13 of 14 nodes serving traffic, eu-west-1 unreachable for 8 minutes",
    );
    expect(said.detail).toContain("after 03:04");
  });

  it("tells those that were cordoned from those that are sick", () => {
    const said = nodesStatus([{ ...first, cordoned: true }, second, ...others]);
    expect(said).toEqual({
      tone: "warn",
      sentence: "13 of 14 nodes serving traffic, 1 cordoned",
    });
  });

  it("says first where nobody serves", () => {
    const nodes = well.map((node) => ({ ...node, cordoned: node.region === "sa-east" }));
    expect(nodesStatus(nodes)).toMatchObject({
      tone: "bad",
      sentence: "No nodes are serving traffic in sa-east",
    });
  });

  it("says so if there is none", () => {
    expect(nodesStatus([]).sentence).toBe("No nodes connected");
  });
});

describe("how far a node is behind", () => {
  it("is counted in changes of the same log", () => {
    expect(eventLag("7:8842", "7:8851")).toBe(9);
    expect(eventLag("7:8852", "7:8851")).toBe(0);
  });

  it("is not known of another log, or of none", () => {
    expect(eventLag("6:8842", "7:8851")).toBeUndefined();
    expect(eventLag(null, "7:8851")).toBeUndefined();
    expect(eventLag("<b>", "<b>")).toBeUndefined();
  });
});
