/** Mock control plane that handles API calls in the page, for demos and tests. */

import { OPERATIONS } from "@wcdn/client";
import type { ParamsOf, ResponseOf } from "@/api/calls";
import type { Operation } from "@/api/session";
import { revisionTag } from "@/api/snapshot";

/** Mock handlers by operation. Each maps the request parameters to a response. */
export type MockHandlers = {
  [Name in Operation]?: (
    params: ParamsOf<Name>,
  ) => ResponseOf<Name> | Promise<ResponseOf<Name>> | string;
};

/** Mock handlers for streaming operations. Each yields the stream's events. */
export type MockStreams = {
  [Name in "liveEvents" | "watchTraffic"]?: (signal: AbortSignal) => AsyncIterable<StreamEvent>;
};

export interface StreamEvent {
  event: string;
  id?: string;
  data: unknown;
}

/** Error that a mock handler throws to return an error response. */
export class MockApiError extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

/** Handler modules, one per page. */
const handlerModules = import.meta.glob<{ handlers: MockHandlers; streams?: MockStreams }>(
  "./handlers/*.ts",
  {
    eager: true,
  },
);

/** Returns a mock `fetch`. Handlers passed by a test override those of the demo. */
export function mockControlPlane(overrides: MockHandlers = {}): typeof fetch {
  // The handler modules import this one, so they may still be loading when it is evaluated.
  const files = Object.values(handlerModules);
  const handlers: MockHandlers = Object.assign({}, ...files.map((it) => it.handlers), overrides);
  const defaultStreams: MockStreams = Object.assign({}, ...files.map((it) => it.streams));
  const mockFetch: typeof fetch = async (input, init) => {
    init?.signal?.throwIfAborted();
    const url = new URL(String(input), "http://demo");
    const match = matchOperation(init?.method ?? "GET", url.pathname.replace("/api/v1", ""));
    if (!match) return errorResponse(new MockApiError(404, "NO_PATH", "path not found"));
    const { name, pathParams } = match;
    const stream = defaultStreams[name as keyof MockStreams];
    if (stream) return sseResponse(stream, init?.signal ?? new AbortController().signal);
    const params = {
      ...pathParams,
      ...Object.fromEntries(url.searchParams),
      ...parseRequestBody(init?.body),
    };
    const handler = handlers[name] as ((params: object) => unknown) | undefined;
    try {
      if (!handler) throw new MockApiError(501, "NO_DEMO", `the demo does not implement ${name}`);
      const ifMatch = new Headers(init?.headers).get("if-match");
      if (ifMatch && init?.method === "PATCH") {
        const current = (await mockFetch(input)).headers.get("etag");
        if (ifMatch !== current) throw new MockApiError(412, "CHANGED", "the ETag is outdated");
      }
      const response = await handler({ ...params, ...(ifMatch && { ifMatch }) });
      if (response === undefined) return new Response(null, { status: 204 });
      // Strings are file downloads, and are not JSON-encoded.
      if (typeof response === "string") return new Response(response);
      return Response.json(response, { headers: { etag: revisionTag(mockRevision(response)) } });
    } catch (error) {
      if (error instanceof MockApiError) return errorResponse(error);
      throw error;
    }
  };
  return mockFetch;
}

/** Derives a revision from a resource's content, so that handlers need not count changes. */
export function mockRevision(resource: unknown): number {
  let hash = 0;
  const content = JSON.stringify(resource, (key, value) =>
    key === "revision" ? undefined : value,
  );
  for (const character of content) hash = (hash * 31 + character.charCodeAt(0)) >>> 0;
  return hash;
}

/** Returns a copy of a resource whose `revision` matches its ETag. */
export function withRevision<Resource extends object>(resource: Resource) {
  return { ...resource, revision: mockRevision(resource) };
}

/** Rejects an update whose `If-Match` header names another revision. */
export function checkRevision(ifMatch: string | null | undefined, revision: number): void {
  if (ifMatch && ifMatch !== revisionTag(revision)) {
    throw new MockApiError(412, "SETTINGS_CHANGED", "the ETag is outdated");
  }
}

/** Finds the operation for a method and path, and extracts the path parameters. */
function matchOperation(method: string, path: string) {
  const parts = path.split("/");
  for (const [name, [operationMethod, template]] of Object.entries(OPERATIONS)) {
    const segments = template.split("/");
    const matches = (segment: string, at: number) =>
      segment.startsWith("{") || segment === parts[at];
    if (operationMethod !== method || segments.length !== parts.length || !segments.every(matches))
      continue;
    const pathParams = segments.flatMap((segment, index) =>
      segment.startsWith("{")
        ? [[segment.slice(1, -1), decodeURIComponent(parts[index] ?? "")]]
        : [],
    );
    return { name: name as Operation, pathParams: Object.fromEntries(pathParams) as object };
  }
  return undefined;
}

function parseRequestBody(body: BodyInit | null | undefined): object {
  if (typeof body !== "string") return body ? { body } : {};
  try {
    return { body: JSON.parse(body) };
  } catch {
    return { body };
  }
}

function errorResponse({ status, code, message }: MockApiError): Response {
  const error = { code, message, requestId: "tfgzfh0k3m5p7r9tvx2ah4d1" };
  return Response.json({ detail: message, status, error }, { status });
}

function sseResponse(
  events: NonNullable<MockStreams[keyof MockStreams]>,
  signal: AbortSignal,
): Response {
  const encoder = new TextEncoder();
  const body = new ReadableStream<Uint8Array>({
    async start(controller) {
      signal.addEventListener("abort", () => controller.error(signal.reason));
      for await (const { event, id, data } of events(signal)) {
        if (signal.aborted) return;
        const lines = `${id ? `id: ${id}\n` : ""}event: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
        controller.enqueue(encoder.encode(lines));
      }
    },
  });
  return new Response(body, { headers: { "content-type": "text/event-stream" } });
}

/** Sleeps for `ms`, or until the signal aborts. */
export function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
    signal.addEventListener("abort", () => resolve(), { once: true });
  });
}
