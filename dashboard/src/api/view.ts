/** The selected region and time range. Both are stored in the URL, so that a shared link shows the same view. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import { isRestrictedKey } from "./permissions";
import { useSession } from "./session";

const MINUTE_MS = 60_000;

/** Selectable time ranges and their lengths in milliseconds. */
export const TIME_RANGES_MS = {
  "15m": 15 * MINUTE_MS,
  "1h": 60 * MINUTE_MS,
  "6h": 360 * MINUTE_MS,
  "24h": 1_440 * MINUTE_MS,
  "7d": 10_080 * MINUTE_MS,
  "30d": 43_200 * MINUTE_MS,
} as const;

export type TimeRange = keyof typeof TIME_RANGES_MS;

export interface ViewFilter {
  /** Defaults to all regions. */
  region?: string;
  /** Defaults to the last hour, or to 24 hours for hourly data. */
  range?: TimeRange;
}

/** Parses the view from the URL's search parameters, ignoring invalid values. */
export function parseViewFilter(search: Record<string, unknown>): ViewFilter {
  const { region, range } = search;
  return {
    ...(typeof region === "string" && region !== "" && { region }),
    ...(typeof range === "string" && range in TIME_RANGES_MS && { range: range as TimeRange }),
  };
}

export function useViewFilter() {
  const search: Record<string, unknown> = useSearch({ strict: false });
  const { region, range: selected } = parseViewFilter(search);
  const { site, content, node, vault, key } = search;
  // Only requests and bytes are recorded for a tenant, site, vault, key or file, and only by the hour.
  const isHourly =
    useSession(({ key }) => isRestrictedKey(key)) ||
    Boolean(site || content || (!node && (vault || key)));
  const ranges = (Object.keys(TIME_RANGES_MS) as TimeRange[]).filter(
    (range) => !isHourly || TIME_RANGES_MS[range] > TIME_RANGES_MS["1h"],
  );
  const range = ranges.find((range) => range === selected) ?? (isHourly ? "24h" : "1h");
  const navigate = useNavigate();
  const setView = (change: ViewFilter) =>
    void navigate({ to: ".", search: (search) => ({ ...search, ...change }), replace: true });
  return { region, range, ranges, isHourly, setView };
}
