import { describe, expect, it } from "vitest";
import { NODES } from "@/demo/scenario";
import { overviewStatus } from "./status";

const [first, ...others] = NODES.map((node) => ({ ...node, state: "live", confirmedAgoMs: 400 }));
if (!first) throw new Error("the demo has nodes");
const healthy = [first, ...others];
const failureRatio = { requests: 1_000, serverErrors: 52 } as never;

describe("the sentence of the overview", () => {
  it("is quiet when all is well", () => {
    const status = overviewStatus({ nodes: healthy });
    expect(status).toEqual({
      tone: "ok",
      summary: "All regions serving, 14 edges in 4 regions",
    });
  });

  it("names the node that is silent, and since when", () => {
    const unreachable = { ...first, state: "lost", confirmedAgoMs: 480_000 };
    const status = overviewStatus(
      { nodes: [unreachable, ...others] },
      Date.parse("2026-12-22T03:12:00Z"),
    );
    expect(status.summary).toBe("All regions serving, 1 of 14 edges unreachable for 8 minutes");
    expect(status.detail).toContain("after 03:04");
    expect(status.detailsLink).toEqual({ page: "nodes", node: first.node });
  });

  it("says first what viewers feel", () => {
    const downRegions = healthy.map((node) => ({
      ...node,
      cordoned: node.cordoned || node.region === "sa-east",
    }));
    expect(overviewStatus({ nodes: downRegions })).toMatchObject({
      tone: "bad",
      summary: "No edges are serving traffic in sa-east",
    });
    expect(overviewStatus({ nodes: downRegions, total: failureRatio }).summary).toBe(
      "5.2 % of requests are failing",
    );
  });

  it("says what it can for a key that sees no nodes", () => {
    expect(overviewStatus({ total: { requests: 1_000, serverErrors: 1 } as never }).summary).toBe(
      "99.9 % of requests served without a server error",
    );
    expect(overviewStatus({}).tone).toBe("ok");
  });
});
