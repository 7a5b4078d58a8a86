/** Formats the names of files. */

import type { File } from "@wcdn/client";

/** Returns the URL of a site's file, without the scheme, or "VAULT/NAME" for any other file. */
export function fileLabel({ vault, name, siteUrl }: File): string {
  if (!siteUrl) return `${vault}/${name}`;
  const address = siteUrl.replace(/^https?:\/\//, "");
  try {
    return decodeURI(address);
  } catch {
    return address;
  }
}
