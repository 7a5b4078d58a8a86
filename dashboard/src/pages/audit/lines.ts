/** Streams a response line by line, because a log may be too large to hold in memory. */

/** Yields the non-empty lines of each chunk as it arrives. */
export async function* readLines(
  body: ReadableStream<Uint8Array> | null,
): AsyncGenerator<string[]> {
  const reader = body?.getReader();
  const decoder = new TextDecoder();
  let rest = "";
  try {
    for (;;) {
      const piece = await reader?.read();
      if (!piece || piece.done) break;
      const whole = (rest + decoder.decode(piece.value, { stream: true })).split("\n");
      rest = whole.pop() ?? "";
      yield whole.filter((line) => line !== "");
    }
    if (rest !== "") yield [rest];
  } finally {
    await reader?.cancel();
  }
}
