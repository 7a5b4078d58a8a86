/** A control plane that is not there: answers calls within the page, for demos and tests. */

import { OPERATIONS } from "@wcdn/client";
import type { Gives, Takes } from "@/api/calls";
import type { Operation } from "@/api/session";

/** What is answered to some calls, each by a function of what it takes. */
export type Answers = { [Name in Operation]?: (takes: Takes<Name>) => Gives<Name> | string };

/** Of a stream: its events, one after the other. */
export type Streams = {
  [Name in "liveEvents" | "watchTraffic"]?: (signal: AbortSignal) => AsyncIterable<Sent>;
};

export interface Sent {
  event: string;
  id?: string;
  data: unknown;
}

/** Thrown by an answer that is none. */
export class Refusal extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

/** Each page has its answers in a file of its own. */
const files = import.meta.glob<{ answers: Answers; streams?: Streams }>("./answers/*.ts", {
  eager: true,
});
const known: Answers = Object.assign({}, ...Object.values(files).map((file) => file.answers));
const streams: Streams = Object.assign({}, ...Object.values(files).map((file) => file.streams));

/** Goes where `fetch` would. A test gives answers of its own, which come before those of the demo. */
export function controlPlane(own: Answers = {}): typeof fetch {
  const answers = { ...known, ...own };
  return async (input, init) => {
    const url = new URL(String(input), "http://demo");
    const asked = find(init?.method ?? "GET", url.pathname.replace("/api/v1", ""));
    if (!asked) return problem(new Refusal(404, "NO_PATH", "path not found"));
    const { name, taken } = asked;
    const stream = streams[name as keyof Streams];
    if (stream) return streamed(stream, init?.signal ?? new AbortController().signal);
    const takes = { ...taken, ...Object.fromEntries(url.searchParams), ...bodyOf(init?.body) };
    const answer = answers[name] as ((takes: object) => unknown) | undefined;
    try {
      if (!answer) throw new Refusal(501, "NO_DEMO", `the demo does not implement ${name}`);
      const gives = answer(takes);
      if (gives === undefined) return new Response(null, { status: 204 });
      // Files come as they are.
      return typeof gives === "string" ? new Response(gives) : Response.json(gives);
    } catch (error) {
      if (error instanceof Refusal) return problem(error);
      throw error;
    }
  };
}

/** The call that a path is, with what the path says. */
function find(method: string, path: string) {
  const parts = path.split("/");
  for (const [name, [its, template]] of Object.entries(OPERATIONS)) {
    const places = template.split("/");
    const fits = (place: string, at: number) => place.startsWith("{") || place === parts[at];
    if (its !== method || places.length !== parts.length || !places.every(fits)) continue;
    const taken = places.flatMap((place, at) =>
      place.startsWith("{") ? [[place.slice(1, -1), decodeURIComponent(parts[at] ?? "")]] : [],
    );
    return { name: name as Operation, taken: Object.fromEntries(taken) as object };
  }
  return undefined;
}

function bodyOf(body: BodyInit | null | undefined): object {
  if (typeof body !== "string") return body ? { body } : {};
  try {
    return { body: JSON.parse(body) };
  } catch {
    return { body };
  }
}

function problem({ status, code, message }: Refusal): Response {
  const error = { code, message, requestId: "tfgzfh0k3m5p7r9tvx2ah4d1" };
  return Response.json({ detail: message, status, error }, { status });
}

function streamed(events: NonNullable<Streams[keyof Streams]>, signal: AbortSignal): Response {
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

/** Waits, unless the stream is over before. */
export function pass(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
    signal.addEventListener("abort", () => resolve(), { once: true });
  });
}
