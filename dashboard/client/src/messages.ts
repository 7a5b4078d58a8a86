/** Parser for server-sent events. It uses `fetch`, because `EventSource` cannot send an API key header. */

/** One server-sent event. */
export interface Message {
  /** Event ID. Pass it as `lastEventId` to resume the stream after this event. */
  id: string;
  event: string;
  data: string;
}

/** Yields the events in a stream until it ends (HTML standard, § 9.2.6). */
export async function* parseEvents(body: ReadableStream<Uint8Array>): AsyncGenerator<Message> {
  const decoder = new TextDecoder();
  const reader = body.getReader();
  let message = { id: "", event: "", data: [] as string[] };
  let rest = "";
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      rest += decoder.decode(value, { stream: true });
      // A trailing "\r" may be the first half of "\r\n".
      const lines = rest.split(/\r\n|\n|\r(?!$)/);
      rest = lines.pop() ?? "";
      for (const line of lines) {
        if (line !== "") {
          parseField(message, line);
          continue;
        }
        const { id, event, data } = message;
        if (data.length > 0) yield { id, event: event || "message", data: data.join("\n") };
        message = { id, event: "", data: [] };
      }
    }
  } finally {
    await reader.cancel().catch(() => undefined);
  }
}

function parseField(message: { id: string; event: string; data: string[] }, line: string): void {
  const colon = line.indexOf(":");
  const field = colon < 0 ? line : line.slice(0, colon);
  const value = colon < 0 ? "" : line.slice(colon + 1).replace(/^ /, "");
  if (field === "data") message.data.push(value);
  else if (field === "event") message.event = value;
  else if (field === "id") message.id = value;
}
