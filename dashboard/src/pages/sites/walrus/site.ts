/** Facts about a Walrus Site that several components show. */

import type { WalrusSite } from "@wcdn/client";
import { words } from "./words";

/** Returns whether the `site` of a domain is an object ID. A site name is at most 48 characters. */
export const isObjectId = (site: string) => /^0x[0-9a-f]{64}$/i.test(site);

export const hasExpired = ({ expiresAt }: WalrusSite) =>
  Boolean(expiresAt && Date.parse(expiresAt) <= Date.now());

export const needsAttention = (site: WalrusSite) => Boolean(site.problem) || hasExpired(site);

/** Returns the site's SuiNS name, or else the name that its owner chose. Both are untrusted text. */
export const displayName = ({ suinsNames, name }: WalrusSite) =>
  suinsNames[0] ?? (name.trim() || words.unnamed);

/** Returns the site's URL, with a SuiNS name in place of the base36 object ID if it has one. */
export function readableUrl({ url, objectId, suinsNames }: WalrusSite): string {
  // The portal's wildcard certificate does not cover a subname such as app.docs.sui.
  const name = suinsNames.find((name) => /^[a-z0-9-]+\.sui$/.test(name));
  const idLabel = new RegExp(`//0*${BigInt(objectId).toString(36)}\\.`);
  return name ? url.replace(idLabel, `//${name.replace(/\.sui$/, "")}.`) : url;
}
