/** BLAKE3, the hash that chains audit log entries. Browsers do not provide it. */

import { blake3 as hash } from "@noble/hashes/blake3.js";
import { bytesToHex } from "@noble/hashes/utils.js";

/** Returns the hash as 64 hexadecimal digits. */
export function blake3(input: Uint8Array): string {
  return bytesToHex(hash(input));
}
