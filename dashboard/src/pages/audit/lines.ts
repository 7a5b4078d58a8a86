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
      const chunk = await reader?.read();
      if (!chunk || chunk.done) break;
      const lines = (rest + decoder.decode(chunk.value, { stream: true })).split("\n");
      rest = lines.pop() ?? "";
      yield lines.filter((line) => line !== "");
    }
    if (rest !== "") yield [rest];
  } finally {
    await reader?.cancel();
  }
}
