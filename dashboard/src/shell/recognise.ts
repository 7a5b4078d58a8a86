/** A pasted ID, CID, URL or name that was recognized, with the page that shows it. */

export interface RecognisedInput {
  kind: "blob" | "quilt patch" | "CID" | "file" | "change" | "request" | "name" | "URL";
  /** The identifier to look up on that page. */
  id: string;
  to: "/explorer" | "/files" | "/purges" | "/audit";
  search: Record<string, string>;
}

/** A blob ID is 32 bytes in URL-safe Base64. A patch ID appends the patch's position in the quilt. */
const BLOB_ID_PATTERN = /^[\w-]{42}[AEIMQUYcgkosw048]$/;
const DECIMAL_BLOB_ID_PATTERN = /^[1-9]\d{64,77}$/;
const QUILT_PATCH_ID_PATTERN = /^[\w-]{42}[AEIMQUYcgkosw048]B[\w-]{5}[AQgw]$/;
const CID_PATTERN = /^(Qm[1-9A-HJ-NP-Za-km-z]{44}|b[a-z2-7]{50,}|z[1-9A-HJ-NP-Za-km-z]{40,})$/;
const REQUEST_ID_PATTERN = /^[0-9a-z]{24}$/;

/** Identifies pasted text, or returns undefined if it matches no known format. */
export function recogniseInput(pasted: string): RecognisedInput | undefined {
  const text = toCanonicalId(pasted.trim());
  if (BLOB_ID_PATTERN.test(text)) return toExplorerDestination("blob", text);
  if (QUILT_PATCH_ID_PATTERN.test(text)) return toExplorerDestination("quilt patch", text);
  if (CID_PATTERN.test(text)) return toExplorerDestination("CID", text);
  if (text.startsWith("fil_"))
    return { kind: "file", id: text, to: "/files", search: { id: text } };
  if (text.startsWith("chg_"))
    return { kind: "change", id: text, to: "/purges", search: { id: text } };
  if (REQUEST_ID_PATTERN.test(text)) {
    return { kind: "request", id: text, to: "/audit", search: { requestId: text } };
  }
  return recogniseUrl(text);
}

/** Converts a decimal blob ID, a little-endian u256, to the form that the API returns. Other text is unchanged. */
export function toCanonicalId(text: string): string {
  if (!DECIMAL_BLOB_ID_PATTERN.test(text)) return text;
  const number = BigInt(text);
  // A spreadsheet may have rounded the ID, which would then identify another blob.
  const isRounded = number % 10n ** 20n === 0n || number % 2n ** 128n === 0n;
  if (isRounded || number >= 2n ** 256n) return text;
  const bytes = Array.from({ length: 32 }, (_, at) => Number((number >> BigInt(8 * at)) & 255n));
  const base64 = btoa(String.fromCharCode(...bytes));
  return base64.replaceAll("+", "-").replaceAll("/", "_").replace("=", "");
}

/** Returns whether text is a URL. An abuse report may omit the scheme or defang it, as in `hxxps://example[.]com/`. */
export function isUrl(text: string): boolean {
  return /^(h(tt|xx)ps?\[?:|[\w-]+(\[?\.\]?[\w-]+)+(:\d+)?\/)/i.test(text.trim());
}

/** Like `recogniseInput`, but leaves a URL to the Explorer, because its host may belong to a site. */
export function recogniseKeepingUrl(text: string): RecognisedInput | undefined {
  return isUrl(text) ? toExplorerDestination("URL", text.trim()) : recogniseInput(text);
}

function toExplorerDestination(kind: RecognisedInput["kind"], id: string): RecognisedInput {
  return { kind, id, to: "/explorer", search: { id } };
}

/** Parses an edge or aggregator URL, such as `https://…/cdn/{id}` or `/v1/blobs/{id}`. */
function recogniseUrl(text: string): RecognisedInput | undefined {
  if (!URL.canParse(text)) return undefined;
  const parts = new URL(text).pathname.split("/").filter(Boolean).map(safeDecode);
  const [cdn, routeType, ...rest] = parts;
  if (cdn === "cdn" && (routeType === "n" || routeType === "l")) {
    // A signed URL has its token before the vault and file name.
    const [vault = "", ...path] = routeType === "l" ? rest.slice(1) : rest;
    const name = path.join("/");
    return { kind: "name", id: `${vault}/${name}`, to: "/files", search: { vault, q: name } };
  }
  const patterns = [BLOB_ID_PATTERN, QUILT_PATCH_ID_PATTERN, CID_PATTERN];
  const id = parts.map(toCanonicalId).find((part) => patterns.some((it) => it.test(part)));
  return id === undefined ? undefined : recogniseInput(id);
}

function safeDecode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
