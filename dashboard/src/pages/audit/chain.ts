/** Verifies the audit log's hash chain. Each entry holds the previous entry's hash, which makes tampering evident. */

import { blake3 } from "./blake3";
import { words } from "./words";

/** The range of entries that passed verification. */
export interface VerifiedRange {
  first: number;
  last: number;
  /** Time at which the head of the log was signed. */
  signedAt: Date;
}

/** Verification failure. The message describes where the chain is broken. */
export class BrokenChainError extends Error {}

interface ChainLink {
  seq: number;
  hash: string;
}

interface ChainHead extends ChainLink {
  atMs: number;
  floor?: ChainLink;
}

/** An audit entry in the export format. */
export interface ExportedEntry extends ChainLink {
  atMs: number;
  count: number;
  class: string;
  action: string;
  outcome: string;
  keyId: string;
  keyName: string;
  address: string;
  requestId: string;
  target: string;
  previous: string;
}

const ZERO_HASH = "0".repeat(64);
const { chainErrors } = words;

/** Verifies an exported log line by line, up to its signed head. */
export class ChainVerifier {
  #first: ExportedEntry | undefined;
  #last: ChainLink | undefined;
  #head: ChainHead | undefined;
  #lines = 0;

  get entries(): number {
    return this.#last ? this.#last.seq - (this.#first?.seq ?? 0) + 1 : 0;
  }

  /**
   * Verifies the next line.
   *
   * @throws {BrokenChainError} if the line breaks the chain
   */
  verifyLine(text: string): void {
    this.#lines += 1;
    const line = parseLine(text);
    if (!line || this.#head) throw new BrokenChainError(chainErrors.invalidLine(this.#lines));
    if ("head" in line) {
      this.#head = line.head;
      return;
    }
    if (computeEntryHash(line, extractRawDetailJson(text)) !== line.hash)
      throw new BrokenChainError(chainErrors.modified(line.seq));
    const last = this.#last;
    if (last && line.seq !== last.seq + 1)
      throw new BrokenChainError(chainErrors.gap(last.seq, line.seq));
    if (last && line.previous !== last.hash)
      throw new BrokenChainError(chainErrors.replaced(line.seq));
    this.#first ??= line;
    this.#last = { seq: line.seq, hash: line.hash };
  }

  /**
   * Finishes verification.
   *
   * @throws {BrokenChainError} if the log's first or last entry does not match the signed head
   */
  end(): VerifiedRange {
    if (!this.#head) throw new BrokenChainError(chainErrors.noHead);
    const { seq, hash, floor, atMs } = this.#head;
    const last = this.#last ?? { seq: floor?.seq ?? 0, hash: floor?.hash ?? ZERO_HASH };
    if (seq !== last.seq || hash !== last.hash)
      throw new BrokenChainError(chainErrors.headMismatch(last.seq));
    const first = this.#first;
    if (first && floor && (first.seq !== floor.seq + 1 || first.previous !== floor.hash))
      throw new BrokenChainError(chainErrors.missingStart(first.seq));
    return { first: first?.seq ?? seq, last: seq, signedAt: new Date(atMs) };
  }
}

function parseLine(text: string): ExportedEntry | { head: ChainHead } | undefined {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Returns the raw JSON of `detail`. Parsing would not preserve its numbers and field order. */
function extractRawDetailJson(text: string): string {
  const begin = text.indexOf(',"detail":') + ',"detail":'.length;
  return text.slice(begin, text.lastIndexOf(',"previous":"'));
}

const HASH_DOMAIN_PREFIX = "wcdn audit 1\n";

/** Computes an entry's expected hash. The layout is defined in `proto/types/src/audit.rs`. */
export function computeEntryHash(line: Omit<ExportedEntry, "hash">, detail: string): string {
  const encoder = new TextEncoder();
  const number = (value: number) => {
    const bytes = new Uint8Array(8);
    new DataView(bytes.buffer).setBigUint64(0, BigInt(value), true);
    return bytes;
  };
  const { action, outcome, keyId, keyName, address, requestId, target } = line;
  const texts = [line.class, action, outcome, keyId, keyName, address, requestId, target, detail];
  const parts = [
    encoder.encode(HASH_DOMAIN_PREFIX),
    Uint8Array.from(line.previous.match(/../g) ?? [], (digits) => Number.parseInt(digits, 16)),
    ...[line.seq, line.atMs, line.count].map(number),
    ...texts.flatMap((text) => {
      const bytes = encoder.encode(text);
      return [number(bytes.length), bytes];
    }),
  ];
  const all = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const part of parts) {
    all.set(part, offset);
    offset += part.length;
  }
  return blake3(all);
}
