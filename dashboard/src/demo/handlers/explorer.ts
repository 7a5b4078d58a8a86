/** Mock cache status of a blob, and mock edges, so that edge probes send no requests in demos. */

import type { Explanation, Holding, NodeHolding } from "@wcdn/client";
import { setEdgeFetch } from "@/pages/explorer/edges";
import type { MockHandlers } from "../control-plane";
import { isoTimeAgo, MINUTE_MS, NODES } from "../scenario";
import { isBlocked } from "./blocks";
import { isPinned } from "./pins";

const BLOB_SIZE_BYTES = 48_204_118;

function mockNodeCacheState(node: string, region: string): Holding {
  const isFirst = node.endsWith("-1") || node.endsWith("-2");
  const base = {
    blocked: false,
    pinned: false,
    partial: false,
    length: BLOB_SIZE_BYTES,
    contentType: "video/webm",
  };
  const fetched = { ...base, insertedAt: isoTimeAgo(64 * MINUTE_MS) };
  if (node === "asia-pacific-4") return { ...base, tier: "filling" };
  // The blob was never requested in this region.
  if (region === "sa-east") return { ...base, length: 0, tier: null };
  if (region === "us-west" && !isFirst)
    return { ...fetched, tier: "disk", verified: "full", partial: node === "us-west-4" };
  if (!isFirst || node === "asia-pacific-1") return { ...fetched, tier: "redis", verified: "full" };
  const verified = node === "eu-west-2" ? "full" : "attested";
  return { ...fetched, tier: "memory", verified };
}

function mockExplainResponse(id: string): Explanation {
  const nodes = NODES.map(({ node, region, state }): NodeHolding => {
    if (state !== "live")
      return { node, region, unanswered: "the edge did not respond within 2 s" };
    return { node, region, holding: mockNodeCacheState(node, region) };
  });
  return { id, nodes, blocked: isBlocked(id), pinned: isPinned(id) };
}

const CACHE_TIER_BY_REGION: Record<string, readonly [source: string, ms: string]> = {
  "eu-west": ["memory", "0.412"],
  "us-west": ["disk", "0.918"],
  "asia-pacific": ["redis", "1.704"],
  "sa-east": ["walrus", "212.390"],
};

setEdgeFetch(async (input) => {
  const { hostname, pathname } = new URL(String(input));
  const node = hostname.split(".")[0] ?? "";
  const [source, ms] = CACHE_TIER_BY_REGION[node.replace(/-\d+$/, "")] ?? ["memory", "0.4"];
  const id = pathname.split("/").at(-1) ?? "";
  if (isBlocked(id)) {
    const error = {
      code: "BLOCKED",
      message: "this content is blocked",
      requestId: "658rjxgfayqf9m9j",
    };
    return Response.json({ error }, { status: 451 });
  }
  const isHit = source === "memory";
  const headers = {
    "accept-ranges": "bytes",
    "cache-control": "public, max-age=31536000, immutable",
    "cache-status": `"${node}"; ${isHit ? "hit" : "fwd=miss; fwd-status=200; stored"}; detail=full`,
    "content-range": `bytes 0-0/${BLOB_SIZE_BYTES}`,
    "content-type": "video/webm",
    etag: `"${id}"`,
    "server-timing": `edge;dur=${ms};desc=${source}`,
    "x-cache": isHit ? "HIT" : "MISS",
    "x-request-id": "658rjxgfayqf9m9j6ze8rtp9",
    "x-source": source,
  };
  return new Response("w", { status: 206, headers });
});

export const handlers: MockHandlers = {
  explain: ({ id }) => mockExplainResponse(id),
  explainUrl: ({ body: { url } }) => ({
    url,
    status: 200,
    reason: "SERVED",
    summary: "The edge serves this URL.",
    notes: [],
    redirects: [],
    fixes: [],
  }),
  getBlob: ({ id }) => ({
    id,
    blocked: isBlocked(id),
    pinned: isPinned(id),
    contentType: "video/webm",
    length: BLOB_SIZE_BYTES,
    regions: ["asia-pacific", "eu-west", "us-west"],
    verified: "full",
  }),
  preload: ({ body }) => mockPreloadJob(body.regions ?? []),
  getPreload: () => mockPreloadJob(["sa-east"]),
};

export function mockPreloadJob(regions: readonly string[]) {
  return {
    id: "pre_3m8v2k5x7z",
    begunAt: new Date().toISOString(),
    failures: [],
    regions: regions.map((region) => ({
      region,
      wanted: 1,
      done: 1,
      failed: 0,
      bytes: BLOB_SIZE_BYTES,
    })),
    settled: true,
  };
}
