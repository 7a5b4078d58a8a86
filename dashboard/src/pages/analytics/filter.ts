/** Traffic filters. Only one applies at a time, because edges count each dimension separately. */

import type { Key } from "@wcdn/client";

/** Filter dimensions that the URL may set, narrowest first. */
const DIMENSIONS = ["content", "node", "vault", "key", "region"] as const;

export type Dimension = (typeof DIMENSIONS)[number];

export type Filter = { [name in Dimension]?: string };

/** Returns the narrowest filter that is set. */
export function activeFilter(
  named: { [name in Dimension]?: string | undefined },
): [Dimension, string] | undefined {
  const subject = DIMENSIONS.find((name) => named[name]);
  const value = subject && named[subject];
  return subject && value ? [subject, value] : undefined;
}

/** Dimensions that can be ranked. The last three are estimated from a sample of requests. */
export const RANKINGS = [
  "content",
  "name",
  "vault",
  "key",
  "node",
  "referrer",
  "country",
  "status",
] as const;

export type Ranking = (typeof RANKINGS)[number];

/** Returns the rankings available for a filter. `isBound` is set for a key restricted to some vaults. */
export function availableRankings(
  subject: Dimension | undefined,
  isBound: boolean,
): readonly Ranking[] {
  if (subject === "vault") return ["content", "name"];
  if (subject === "region") return RANKINGS.filter((kind) => kind !== "vault" && kind !== "key");
  if (subject !== undefined) return [];
  return isBound ? ["content", "name", "vault"] : RANKINGS;
}

export const isSampled = (kind: Ranking) =>
  kind === "referrer" || kind === "country" || kind === "status";

/** Returns whether a key is restricted to some tenants or vaults, and so cannot see regions and nodes. */
export const isRestrictedKey = (key: Key | undefined) =>
  key !== undefined && (key.memberOnly || key.owners.length > 0 || key.vaults.length > 0);
