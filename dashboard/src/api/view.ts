/** The selected region and time range. Both are stored in the URL, so that a shared link shows the same view. */

import { useNavigate, useSearch } from "@tanstack/react-router";

const MINUTE = 60_000;

/** Selectable time ranges and their lengths in milliseconds. */
export const RANGES = {
  "15m": 15 * MINUTE,
  "1h": 60 * MINUTE,
  "6h": 360 * MINUTE,
  "24h": 1_440 * MINUTE,
  "7d": 10_080 * MINUTE,
  "30d": 43_200 * MINUTE,
} as const;

export type Range = keyof typeof RANGES;

export interface View {
  /** Defaults to all regions. */
  region?: string;
  /** Defaults to the last hour. */
  range?: Range;
}

/** Parses the view from the URL's search parameters, ignoring invalid values. */
export function parseView(search: Record<string, unknown>): View {
  const { region, range } = search;
  return {
    ...(typeof region === "string" && region !== "" && { region }),
    ...(typeof range === "string" && range in RANGES && { range: range as Range }),
  };
}

export function useView() {
  const { region, range = "1h" }: View = useSearch({ strict: false });
  const navigate = useNavigate();
  const setView = (change: View) =>
    void navigate({ to: ".", search: (search) => ({ ...search, ...change }), replace: true });
  return { region, range, setView };
}
