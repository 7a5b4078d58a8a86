import { describe, expect, it } from "vitest";
import { type Message, parseEvents } from "./messages.js";

/** Parses a stream that arrives in these chunks. */
async function read(...parts: Uint8Array[]): Promise<Message[]> {
  const read: Message[] = [];
  const body = new ReadableStream<Uint8Array>({
    start(controller) {
      for (const part of parts) controller.enqueue(part);
      controller.close();
    },
  });
  for await (const message of parseEvents(body)) read.push(message);
  return read;
}

const bytes = (text: string) => new TextEncoder().encode(text);
const TEXT =
  'id: 7:1\r\nevent: purge\r\ndata: {"all":\ndata: "ü"}\n\n: alive\n\ndata:x\r\rdata: cut off';

describe("a stream of events", () => {
  it("is parsed according to the HTML standard", async () => {
    expect(await read(bytes(TEXT))).toEqual([
      { id: "7:1", event: "purge", data: '{"all":\n"ü"}' },
      { id: "7:1", event: "message", data: "x" },
    ]);
  });

  it("is parsed the same at every chunk boundary", async () => {
    const all = bytes(TEXT);
    const whole = await read(all);
    for (let at = 0; at <= all.length; at += 1) {
      expect(await read(all.slice(0, at), all.slice(at)), `cut at ${at}`).toEqual(whole);
    }
  });
});
