/** BLAKE3, the hash that chains audit log entries. Browsers do not provide it. */

const IV = Uint32Array.of(
  0x6a09e667,
  0xbb67ae85,
  0x3c6ef372,
  0xa54ff53a,
  0x510e527f,
  0x9b05688c,
  0x1f83d9ab,
  0x5be0cd19,
);
const MESSAGE_PERMUTATION = [2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8];
const COLUMNS_AND_DIAGONALS = [
  [0, 4, 8, 12],
  [1, 5, 9, 13],
  [2, 6, 10, 14],
  [3, 7, 11, 15],
  [0, 5, 10, 15],
  [1, 6, 11, 12],
  [2, 7, 8, 13],
  [3, 4, 9, 14],
] as const;
const ROUNDS = 7;
const BLOCK_BYTES = 64;
const CHUNK_BYTES = 1_024;
const [CHUNK_START, CHUNK_END, PARENT, ROOT] = [1, 2, 4, 8];

/** Returns the hash as 64 hexadecimal digits. */
export function blake3(input: Uint8Array): string {
  const words = subtreeChainingValue(input, 0, ROOT);
  const bytes = new Uint8Array(32);
  const view = new DataView(bytes.buffer);
  words.forEach((word, index) => {
    view.setUint32(index * 4, word, true);
  });
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** Computes the chaining value of the subtree that starts at chunk index `chunk`. */
function subtreeChainingValue(input: Uint8Array, chunk: number, flags: number): Uint32Array {
  if (input.length <= CHUNK_BYTES) return chunkChainingValue(input, chunk, flags);
  // The left subtree takes the largest power-of-two number of chunks that leaves the right one non-empty.
  const left = CHUNK_BYTES * 2 ** Math.floor(Math.log2((input.length - 1) / CHUNK_BYTES));
  const block = new Uint32Array(16);
  block.set(subtreeChainingValue(input.subarray(0, left), chunk, 0));
  block.set(subtreeChainingValue(input.subarray(left), chunk + left / CHUNK_BYTES, 0), 8);
  return compressBlock(IV, block, { counter: 0, length: BLOCK_BYTES, flags: PARENT | flags });
}

function chunkChainingValue(input: Uint8Array, counter: number, flags: number): Uint32Array {
  const last = Math.max(0, Math.ceil(input.length / BLOCK_BYTES) - 1);
  let chained: Uint32Array = IV;
  for (let index = 0; index <= last; index += 1) {
    const part = input.subarray(index * BLOCK_BYTES, (index + 1) * BLOCK_BYTES);
    const padded = new Uint8Array(BLOCK_BYTES);
    padded.set(part);
    const view = new DataView(padded.buffer);
    const block = Uint32Array.from({ length: 16 }, (_, word) => view.getUint32(word * 4, true));
    const start = index === 0 ? CHUNK_START : 0;
    const end = index === last ? CHUNK_END | flags : 0;
    chained = compressBlock(chained, block, { counter, length: part.length, flags: start | end });
  }
  return chained;
}

interface BlockParams {
  counter: number;
  length: number;
  flags: number;
}

function compressBlock(chained: Uint32Array, block: Uint32Array, params: BlockParams): Uint32Array {
  const { counter, length, flags } = params;
  const state = new Uint32Array(16);
  state.set(chained);
  state.set(IV.subarray(0, 4), 8);
  state.set([counter, Math.floor(counter / 2 ** 32), length, flags], 12);
  let words = block;
  for (let round = 0; round < ROUNDS; round += 1) {
    COLUMNS_AND_DIAGONALS.forEach((indices, index) => {
      quarterRound(state, indices, words[index * 2] ?? 0, words[index * 2 + 1] ?? 0);
    });
    const previous = words;
    words = Uint32Array.from(MESSAGE_PERMUTATION, (from) => previous[from] ?? 0);
  }
  return state.slice(0, 8).map((word, index) => word ^ (state[index + 8] ?? 0));
}

type StateIndices = (typeof COLUMNS_AND_DIAGONALS)[number];

function quarterRound(
  state: Uint32Array,
  [a, b, c, d]: StateIndices,
  first: number,
  second: number,
): void {
  const add = (to: number, from: number, extra = 0) => {
    state[to] = (state[to] ?? 0) + (state[from] ?? 0) + extra;
  };
  const xorRotate = (to: number, by: number, right: number) => {
    const word = (state[to] ?? 0) ^ (state[by] ?? 0);
    state[to] = (word >>> right) | (word << (32 - right));
  };
  add(a, b, first);
  xorRotate(d, a, 16);
  add(c, d);
  xorRotate(b, c, 12);
  add(a, b, second);
  xorRotate(d, a, 8);
  add(c, d);
  xorRotate(b, c, 7);
}
