/** Classifies the search text in the Explorer's URL. */

import { recogniseInput } from "@/shell/recognise";

export type LookupTarget =
  | { kind: "nothing" }
  /** A blob or a quilt patch. */
  | { kind: "blob" | "patch"; id: string }
  | { kind: "cid"; id: string }
  /** A file, by ID or by vault and name. */
  | { kind: "file"; id: string }
  /** An ID that another page handles. */
  | { kind: "change" | "request"; id: string }
  | { kind: "words"; text: string };

/** Returns the edge path of a Sui object ID, or undefined for other text. */
export function objectPath(pasted: string): string | undefined {
  const text = pasted.trim();
  return /^0x[0-9a-fA-F]{64}$/.test(text) ? `/v1/blobs/by-object-id/${text}` : undefined;
}

export function parseLookupTarget(pasted: string): LookupTarget {
  const text = pasted.trim();
  if (text === "") return { kind: "nothing" };
  const found = recogniseInput(text);
  if (!found) return { kind: "words", text };
  const { kind, id } = found;
  switch (kind) {
    case "quilt patch":
      return { kind: "patch", id };
    case "CID":
      return { kind: "cid", id };
    case "URL":
      return { kind: "words", text };
    case "name":
      return { kind: "file", id };
    default:
      return { kind, id };
  }
}
