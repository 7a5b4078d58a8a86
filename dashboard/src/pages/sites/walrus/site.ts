/** Facts about a Walrus Site that several components show. */

import type { WalrusSite } from "@wcdn/client";

/** Returns whether the `site` of a domain is an object ID. A site name is at most 48 characters. */
export const isObjectId = (site: string) => /^0x[0-9a-f]{64}$/i.test(site);

export const hasExpired = ({ expiresAt }: WalrusSite) =>
  Boolean(expiresAt && Date.parse(expiresAt) <= Date.now());

export const needsAttention = (site: WalrusSite) => Boolean(site.problem) || hasExpired(site);
