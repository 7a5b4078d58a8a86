/** Probes an edge from this browser, with a request like a viewer's. */

import type { Node } from "@wcdn/client";
import { words } from "./words";

export const CACHE_TIERS = ["memory", "disk", "redis", "peer", "origin"] as const;
export type CacheTier = (typeof CACHE_TIERS)[number];

export interface ProbeResult {
  node: string;
  region: string;
  url: string;
  /** HTTP status, or undefined if there was no response. */
  status?: number;
  /** Response headers that the browser exposes. */
  headers: readonly (readonly [name: string, value: string])[];
  /** Tier that served the body. Undefined if there was no body, or the edge did not report it. */
  tier?: CacheTier | undefined;
  /** Time that the edge took to respond. */
  edgeMs?: number | undefined;
  /** Reason why the probe failed or returned no content. */
  problem?: string | undefined;
}

/** Cache tier for each value of the `x-source` header. */
const TIER_BY_SOURCE_HEADER: Record<string, CacheTier> = {
  memory: "memory",
  disk: "disk",
  redis: "redis",
  peer: "peer",
  walrus: "origin",
  ipfs: "origin",
};

const PROBE_TIMEOUT_MS = 10_000;

/** Demos and tests have no edges, so probes fail without a request until a mock is installed. */
const canProbeRealEdges = import.meta.env.MODE !== "test" && import.meta.env.MODE !== "demo";

let edgeFetch: typeof fetch = (...request) =>
  canProbeRealEdges ? fetch(...request) : Promise.reject(new TypeError("there are no edges here"));

/** Sets the `fetch` implementation for probes, and returns the previous one. */
export function setEdgeFetch(replacement: typeof fetch): typeof fetch {
  const before = edgeFetch;
  edgeFetch = replacement;
  return before;
}

/** Returns the URL of `path` on a node, or undefined if the node's edge URL is not an HTTP(S) URL. */
export function edgeUrlForPath(
  { edgeUrl }: Pick<Node, "edgeUrl">,
  path: string,
): string | undefined {
  if (!URL.canParse(edgeUrl)) return undefined;
  const { protocol, origin } = new URL(edgeUrl);
  return protocol === "https:" || protocol === "http:" ? origin + path : undefined;
}

/** Requests the first byte from an edge, which is enough to see which tier serves the content. */
export async function probeEdge({ node, region }: Node, url: string): Promise<ProbeResult> {
  const baseResult = { node, region, url, headers: [] };
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  try {
    const response = await edgeFetch(url, {
      headers: { range: "bytes=0-0" },
      cache: "no-store",
      credentials: "omit",
      referrerPolicy: "no-referrer",
      signal,
    });
    const { status, headers } = response;
    return {
      ...baseResult,
      status,
      headers: [...headers],
      tier: TIER_BY_SOURCE_HEADER[headers.get("x-source") ?? ""],
      edgeMs: parseEdgeDurationMs(headers.get("server-timing")),
      problem: response.ok ? await discardBody(response) : await readErrorCode(response),
    };
  } catch {
    return { ...baseResult, problem: signal.aborted ? words.timedOut : words.noResponse };
  }
}

/** Parses the edge time from a `Server-Timing` header such as `edge;dur=0.412;desc=memory`. */
export function parseEdgeDurationMs(timing: string | null): number | undefined {
  const found = /(?:^|,)\s*edge\s*;[^,]*?dur=([\d.]+)/.exec(timing ?? "");
  return found?.[1] === undefined ? undefined : Number(found[1]);
}

async function discardBody(response: Response): Promise<undefined> {
  await response.body?.cancel();
}

async function readErrorCode(response: Response): Promise<string> {
  const body = await response.json().catch(() => undefined);
  const code = body?.error?.code;
  return typeof code === "string" ? code : `HTTP ${response.status}`;
}
