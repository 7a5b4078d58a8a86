/** Viewer traffic for the selected time range and for the preceding period of the same length. */

import { keepPreviousData, queryOptions, useQueries, useQuery } from "@tanstack/react-query";
import type { Traffic } from "@wcdn/client";
import { callApi, type ParamsOf, type RequestError } from "./calls";
import { useLiveStatus } from "./live";
import { TIME_RANGES_MS, type TimeRange, useViewFilter } from "./view";

type TrafficFilter = Pick<ParamsOf<"getTraffic">, "region" | "node" | "vault" | "content" | "key">;

interface TrafficOptions {
  /** Fetches the preceding period instead. */
  previousPeriod?: boolean;
  enabled?: boolean;
}

/**
 * Fetches the time series and totals of the selected range, filtered by at most one region, node, vault, content ID or
 * key.
 */
export function useTrafficQuery(filter: TrafficFilter = {}, options: TrafficOptions = {}) {
  const { range } = useViewFilter();
  const isLive = useLiveStatus((live) => live.state !== "paused");
  return useQuery(trafficQueryOptions(range, isLive, filter, options));
}

/** Runs one traffic query per filter, and returns the queries in the same order. */
export function useTrafficQueries(filters: readonly TrafficFilter[], options: TrafficOptions = {}) {
  const { range } = useViewFilter();
  const isLive = useLiveStatus((live) => live.state !== "paused");
  return useQueries({
    queries: filters.map((filter) => trafficQueryOptions(range, isLive, filter, options)),
  });
}

/** Returns only the traffic data for each filter, in order. The array keeps its identity until the data changes. */
export function useTrafficData(filters: readonly TrafficFilter[], options: TrafficOptions = {}) {
  const { range } = useViewFilter();
  const isLive = useLiveStatus((live) => live.state !== "paused");
  const queries = filters.map((filter) => trafficQueryOptions(range, isLive, filter, options));
  return useQueries({ queries, combine: selectTrafficData });
}

const selectTrafficData = (results: readonly { data: Traffic | undefined }[]) =>
  results.map(({ data }) => data);

function trafficQueryOptions(
  range: TimeRange,
  isLive: boolean,
  filter: TrafficFilter,
  { previousPeriod = false, enabled = true }: TrafficOptions,
) {
  return queryOptions<Traffic, RequestError>({
    queryKey: ["getTraffic", range, previousPeriod, filter],
    queryFn: ({ signal }) => {
      const until = Date.now() - (previousPeriod ? TIME_RANGES_MS[range] : 0);
      const from = until - TIME_RANGES_MS[range];
      const times = { from: new Date(from).toISOString(), until: new Date(until).toISOString() };
      return callApi("getTraffic", { ...filter, ...times }, signal);
    },
    enabled,
    // Edges report every ten seconds.
    refetchInterval: isLive && (previousPeriod ? 60_000 : 10_000),
    placeholderData: keepPreviousData,
  });
}
