/** Viewer traffic for the selected time range and for the preceding period of the same length. */

import { keepPreviousData, queryOptions, useQueries, useQuery } from "@tanstack/react-query";
import type { Traffic } from "@wcdn/client";
import { type ParamsOf, type RequestError, request } from "./calls";
import { useLive } from "./live";
import { RANGES, type Range, useView } from "./view";

type Filter = Pick<ParamsOf<"getTraffic">, "region" | "node" | "vault" | "content" | "key">;

interface Options {
  /** Fetches the preceding period instead. */
  previousPeriod?: boolean;
  enabled?: boolean;
}

/**
 * Fetches the time series and totals of the selected range, filtered by at most one region, node, vault, content ID or
 * key.
 */
export function useTraffic(filter: Filter = {}, options: Options = {}) {
  const { range } = useView();
  const isLive = useLive((live) => live.state !== "paused");
  return useQuery(query(range, isLive, filter, options));
}

/** Runs one traffic query per filter, and returns the queries in the same order. */
export function useTrafficQueries(filters: readonly Filter[], options: Options = {}) {
  const { range } = useView();
  const isLive = useLive((live) => live.state !== "paused");
  return useQueries({ queries: filters.map((filter) => query(range, isLive, filter, options)) });
}

/** Returns only the traffic data for each filter, in order. The array keeps its identity until the data changes. */
export function useTrafficData(filters: readonly Filter[], options: Options = {}) {
  const { range } = useView();
  const isLive = useLive((live) => live.state !== "paused");
  const queries = filters.map((filter) => query(range, isLive, filter, options));
  return useQueries({ queries, combine: selectData });
}

const selectData = (results: readonly { data: Traffic | undefined }[]) =>
  results.map(({ data }) => data);

function query(
  range: Range,
  isLive: boolean,
  filter: Filter,
  { previousPeriod = false, enabled = true }: Options,
) {
  return queryOptions<Traffic, RequestError>({
    queryKey: ["getTraffic", range, previousPeriod, filter],
    queryFn: ({ signal }) => {
      const until = Date.now() - (previousPeriod ? RANGES[range] : 0);
      const from = until - RANGES[range];
      const times = { from: new Date(from).toISOString(), until: new Date(until).toISOString() };
      return request("getTraffic", { ...filter, ...times }, signal);
    },
    enabled,
    // Edges report every ten seconds.
    refetchInterval: isLive && (previousPeriod ? 60_000 : 10_000),
    placeholderData: keepPreviousData,
  });
}
