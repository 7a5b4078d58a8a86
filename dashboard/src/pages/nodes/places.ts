/** Geographic locations of regions, matched by name prefix. Clouds and operators use similar region names. */

export interface MapLocation {
  longitude: number;
  latitude: number;
  /** The side of the marker that has space for the label. */
  side: "left" | "right";
}

const REGION_LOCATIONS: Record<
  string,
  readonly [longitude: number, latitude: number, side?: "left"]
> = {
  "us-west": [-121, 41, "left"],
  "us-central": [-95, 40],
  "us-south": [-97, 32],
  "us-east": [-77, 38],
  "us-east-2": [-83, 40],
  "ca-": [-74, 46],
  "ca-west": [-114, 51, "left"],
  "sa-": [-47, -23],
  "sa-west": [-71, -33, "left"],
  "eu-west": [-6, 53, "left"],
  "eu-west-2": [0, 51, "left"],
  "eu-west-3": [2, 48, "left"],
  "eu-central": [9, 50],
  "eu-north": [18, 60],
  "eu-south": [10, 45],
  "eu-east": [24, 54],
  "me-": [50, 26],
  "af-": [18, -33],
  "asia-pacific": [104, 1],
  "ap-south": [73, 19, "left"],
  "ap-southeast": [104, 1],
  "ap-southeast-2": [151, -34, "left"],
  "ap-east": [114, 22],
  "ap-northeast": [140, 36, "left"],
  "au-": [151, -34, "left"],
};

/** Long forms of region prefixes, with their short equivalents. */
const REGION_PREFIX_ALIASES: readonly [RegExp, string][] = [
  [/^europe-/, "eu-"],
  [/^(southamerica|south-america)-/, "sa-"],
  [/^(northamerica|north-america)-/, "us-"],
  [/^asia-(?!pacific)/, "ap-"],
  [/^(australia|oceania)\b-?/, "au-"],
  [/^africa\b-?/, "af-"],
  [/^canada\b-?/, "ca-"],
];

/** Returns the location for the longest matching prefix of a region name, or undefined if none matches. */
export function locateRegion(region: string): MapLocation | undefined {
  const name = REGION_PREFIX_ALIASES.reduce(
    (name, [long, short]) => name.replace(long, short),
    region,
  );
  const [best] = Object.keys(REGION_LOCATIONS)
    .filter((part) => name.startsWith(part))
    .sort((a, b) => b.length - a.length);
  const [longitude, latitude, side = "right"] = REGION_LOCATIONS[best ?? ""] ?? [];
  if (longitude === undefined || latitude === undefined) return undefined;
  return { longitude, latitude, side };
}
