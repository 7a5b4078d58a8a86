/** Traffic filters. Only one applies at a time, because edges count each dimension separately. */

/** Filter dimensions that the URL may set, narrowest first. */
const FILTER_DIMENSIONS = ["content", "node", "vault", "key", "region"] as const;

export type FilterDimension = (typeof FILTER_DIMENSIONS)[number];

/** Returns the narrowest filter that is set. */
export function activeFilter(
  dimensions: { [name in FilterDimension]?: string | undefined },
): [FilterDimension, string] | undefined {
  const dimension = FILTER_DIMENSIONS.find((name) => dimensions[name]);
  const value = dimension && dimensions[dimension];
  return dimension && value ? [dimension, value] : undefined;
}

/** Dimensions that can be ranked. The last three are estimated from a sample of requests. */
export const RANKING_DIMENSIONS = [
  "content",
  "name",
  "vault",
  "key",
  "node",
  "failure",
  "referrer",
  "country",
  "status",
] as const;

export type RankingDimension = (typeof RANKING_DIMENSIONS)[number];

/** Rankings that every site and vault has, besides those of its files. */
export const VAULT_BREAKDOWNS = ["failure", "referrer", "country", "status"] as const;

/** Returns the rankings available for a filter. `isRestricted` is set for a key restricted to some vaults. */
export function availableRankings(
  dimension: FilterDimension | undefined,
  isRestricted: boolean,
): readonly RankingDimension[] {
  if (dimension === "vault") return ["content", "name", ...VAULT_BREAKDOWNS];
  if (dimension === "region")
    return RANKING_DIMENSIONS.filter((kind) => !["vault", "key", "failure"].includes(kind));
  if (dimension !== undefined) return [];
  return isRestricted ? ["content", "name", "vault", ...VAULT_BREAKDOWNS] : RANKING_DIMENSIONS;
}

export const isSampledDimension = (kind: RankingDimension) =>
  kind === "referrer" || kind === "country" || kind === "status";
