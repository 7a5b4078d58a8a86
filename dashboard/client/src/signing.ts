/** Signed URLs, created without a request to the control plane. */

import type { LinkImage, LinkSecret } from "./generated/schemas.js";
import {
  checkSegments,
  type FileTarget,
  type FolderTarget,
  filePath,
  folderPath,
  INVALID_SEGMENTS,
} from "./sign-targets.js";

/** Options of `signFileOffline` and `signFolderOffline`. */
export interface SignOptions {
  /** Base URL of the CDN, such as the secret's `domainUrl` or `publicUrl`. If omitted, the result is a path for any edge. */
  edge?: string | undefined;
  /** Expiry, in seconds from now or as a date. The default is one hour. Edges ignore it while the vault is public. */
  expires?: number | Date | undefined;
  /** The only address or network that may use the URL, such as "203.0.113.0/24". */
  network?: string | undefined;
  /** Allow only HEAD requests. */
  headOnly?: boolean | undefined;
  /** The only variant of the image that the URL serves, so that it never gives the original. */
  image?: LinkImage | undefined;
}

const MAX_FOLDER_DEPTH = 255;
const MAX_SECONDS = 3_653 * 86_400;

/**
 * Returns a signed URL for one file. Call it on a server: the secret grants access to the whole vault.
 *
 * @param secret the result of `getLinkSecret` for this vault
 * @throws {TypeError} if `path` is missing or empty
 * @throws {RangeError} if `path` is a folder, or an argument cannot be part of a valid URL
 */
export async function signFileOffline(
  secret: LinkSecret,
  { vault, path, ...options }: FileTarget & SignOptions,
): Promise<string> {
  return sign(secret, vault, filePath(path), options);
}

/**
 * Returns a signed URL for every file below a folder, or with `wholeVault` for every file in the vault.
 *
 * @param secret the result of `getLinkSecret` for this vault
 * @throws {TypeError} unless exactly one of `path` and `wholeVault` is set
 * @throws {RangeError} if `path` does not end with "/", or an argument cannot be part of a valid URL
 */
export async function signFolderOffline(
  secret: LinkSecret,
  { vault, path, wholeVault, ...options }: FolderTarget & SignOptions,
): Promise<string> {
  return sign(secret, vault, folderPath(path, wholeVault), options);
}

async function sign(
  secret: LinkSecret,
  vault: string,
  path: string,
  { edge = "", expires = 3_600, network, headOnly, image }: SignOptions,
): Promise<string> {
  if (!/^[0-9a-f]{64}$/i.test(secret.secret)) {
    throw new RangeError("secret must have 64 hexadecimal digits; use getLinkSecret");
  }
  if (!vault || INVALID_SEGMENTS.includes(vault)) {
    throw new RangeError(`vault "${vault}" cannot be part of a URL; use the vault's ID`);
  }
  const isFolder = path === "" || path.endsWith("/");
  const signed = path.replace(/\/$/, "").normalize("NFC");
  const parts = signed ? signed.split("/") : [];
  if (signed) checkSegments(signed, path);
  if (isFolder && parts.length > MAX_FOLDER_DEPTH) {
    throw new RangeError(`path has ${parts.length} folders; the limit is ${MAX_FOLDER_DEPTH}`);
  }
  const now = Date.now() / 1_000;
  const until = expires instanceof Date ? expires.getTime() / 1_000 : now + expires;
  if (!(now < until && until < now + MAX_SECONDS)) {
    throw new RangeError(`expires is ${expires}; use seconds or a Date within the next ten years`);
  }

  let fields = `${Math.floor(until)}~${secret.number}~${isFolder ? `d${parts.length}` : "f"}`;
  if (headOnly) fields += "~h";
  if (network !== undefined) fields += `~n${canonicalNetwork(network)}`;
  if (image !== undefined) {
    if (secret.resizeImages === false) {
      throw new RangeError(
        `vault "${vault}" does not resize images; enable resizeImages, and call getLinkSecret again`,
      );
    }
    fields += `~${imageField(image)}`;
  }
  const signature = await hmac(secret.secret, `wcdn link 1\n${fields}\n${signed}`);
  const location = [vault, ...parts].map(encodeSegment).join("/");
  return `${edge.replace(/\/+$/, "")}/cdn/l/${fields}~${signature}/${location}${isFolder ? "/" : ""}`;
}

/** Formats image options in the canonical form that edges require, such as "i_w128_h128_cover_webp". */
function imageField({ width, height, fit, format, ...unknown }: LinkImage): string {
  const [typo] = Object.keys(unknown);
  if (typo) throw new RangeError(`image.${typo} is unknown; use width, height, fit or format`);
  const parts = ["i"];
  for (const [name, pixels] of Object.entries({ width, height })) {
    if (pixels === undefined || pixels === null) continue;
    if (!Number.isInteger(pixels) || pixels < 1 || pixels >= 2 ** 32) {
      throw new RangeError(`image.${name} is ${pixels}; use a positive whole number of pixels`);
    }
    parts.push(`${name[0]}${pixels}`);
  }
  if (oneOf("fit", fit ?? "contain", ["contain", "cover"]) === "cover") {
    if (!width || !height) throw new RangeError('image.fit "cover" needs a width and a height');
    parts.push("cover");
  }
  if (format !== undefined && format !== null) {
    parts.push(oneOf("format", format.replace(/^jpg$/i, "jpeg"), ["auto", "webp", "jpeg", "png"]));
  }
  return parts.join("_");
}

function oneOf(name: string, value: string, allowed: string[]): string {
  if (allowed.includes(value.toLowerCase())) return value.toLowerCase();
  throw new RangeError(`image.${name} is "${value}"; use one of ${allowed.join(", ")}`);
}

/** Returns HMAC-SHA-256 in base64url without padding. */
async function hmac(hex: string, text: string): Promise<string> {
  const bytes = Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  const algorithm = { name: "HMAC", hash: "SHA-256" };
  const key = await crypto.subtle.importKey("raw", bytes, algorithm, false, ["sign"]);
  const digest = await crypto.subtle.sign("HMAC", key, new TextEncoder().encode(text));
  const base64 = btoa(String.fromCharCode(...new Uint8Array(digest)));
  return base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/** Formats an IP range in the canonical form that edges require. The URL parser compresses IPv6 addresses the same way. */
function canonicalNetwork(network: string): string {
  const [, address = "", prefix] = /^([0-9a-f:.]+)(?:\/(\d{1,3}))?$/i.exec(network) ?? [];
  const isV6 = address.includes(":");
  const url = isV6 ? `http://[${address}]` : `http://${address}`;
  const host = URL.canParse(url) ? new URL(url).hostname : "";
  const bits = isV6 ? 128 : 32;
  const length = prefix === undefined ? bits : Number(prefix);
  const isAddress = isV6 ? host !== "" : host === address && /^[\d.]+$/.test(host);
  if (!isAddress || length > bits) {
    throw new RangeError(
      `network "${network}" is not an IP address or a range like 203.0.113.0/24`,
    );
  }
  return `${host.replace(/[[\]]/g, "")}_${length}`;
}

function encodeSegment(segment: string): string {
  const percent = (character: string) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURIComponent(segment).replace(/[!'()*]/g, percent);
}
