import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { NODES } from "@/demo/scenario";
import { edgeUrlForPath, parseEdgeDurationMs, setEdgeFetch, probeEdge as testEdge } from "./edges";
import { objectPath, parseLookupTarget } from "./target";

const BLOB = "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8";

describe("a test of an edge", () => {
  let before: typeof fetch;
  beforeEach(() => {
    before = setEdgeFetch(fetch);
  });
  afterEach(() => {
    setEdgeFetch(before);
  });

  it("tells which tier answered, and how long the edge took", async () => {
    const [node] = NODES;
    if (!node) throw new Error("the demo has nodes");
    const headers = { "x-source": "redis", "server-timing": "edge;dur=1.704;desc=redis" };
    setEdgeFetch(async () => new Response("w", { status: 206, headers }));
    const baseResult = await testEdge(node, "https://edge.test/cdn/x");
    expect(baseResult).toMatchObject({
      status: 206,
      tier: "redis",
      edgeMs: 1.704,
      problem: undefined,
    });

    const error = { code: "BLOCKED" };
    setEdgeFetch(async () => Response.json({ error }, { status: 451 }));
    const refused = await testEdge(node, "https://edge.test/cdn/x");
    expect(refused).toMatchObject({ status: 451, tier: undefined, problem: "BLOCKED" });
  });

  it("reads the time of the edge alone", () => {
    expect(parseEdgeDurationMs("edge;dur=0.412;desc=memory")).toBe(0.412);
    expect(parseEdgeDurationMs("cdn;dur=9, edge;desc=x;dur=2")).toBe(2);
    expect(parseEdgeDurationMs("cdn;dur=9")).toBeUndefined();
    expect(parseEdgeDurationMs(null)).toBeUndefined();
  });

  it("goes only where a node can be on the web", () => {
    expect(edgeUrlForPath({ edgeUrl: "https://eu.example.com/x?y" }, "/cdn/a")).toBe(
      "https://eu.example.com/cdn/a",
    );
    for (const edgeUrl of ["", "eu-west", "javascript:alert(1)", "file:///etc"]) {
      expect(edgeUrlForPath({ edgeUrl }, "/cdn/a"), edgeUrl).toBeUndefined();
    }
  });
});

describe("what was pasted", () => {
  it("is looked up by what it is", () => {
    expect(parseLookupTarget("  ")).toEqual({ kind: "nothing" });
    expect(parseLookupTarget(`https://eu.example.com/cdn/${BLOB}`)).toEqual({
      kind: "blob",
      id: BLOB,
    });
    expect(parseLookupTarget("https://eu.example.com/cdn/n/site/a%20b.jpg")).toEqual({
      kind: "file",
      id: "site/a b.jpg",
    });
    expect(parseLookupTarget("cat.jpg")).toEqual({ kind: "words", text: "cat.jpg" });
    const object = `0x${"2a".repeat(32)}`;
    expect(objectPath(` ${object}\n`)).toBe(`/v1/blobs/by-object-id/${object}`);
    expect(objectPath("0x2a.png")).toBeUndefined();
  });
});
