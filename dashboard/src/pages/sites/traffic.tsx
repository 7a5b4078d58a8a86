/** The Traffic tab: the charts and top paths of one site. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import { useTrafficQuery } from "@/api/traffic";
import { TIME_RANGES_MS, useViewFilter } from "@/api/view";
import { VAULT_BREAKDOWNS } from "@/pages/analytics/filter";
import { HeadlineMetricTiles } from "@/pages/analytics/key-metrics";
import { MetricChart } from "@/pages/analytics/metric-chart";
import { parseMetricName } from "@/pages/analytics/metrics";
import { TopItemsPanel } from "@/pages/analytics/top";
import { QueryStateView } from "@/ui/state-view";
import { words } from "./words";

const MINUTE_MS = 60_000;

export function SiteTraffic({ vault }: { vault: string }) {
  const { measure, top, by } = useSearch({ from: "/sites" });
  const navigate = useNavigate({ from: "/sites" });
  const { range } = useViewFilter();
  const query = useTrafficQuery({ vault });
  const past = useTrafficQuery({ vault }, { previousPeriod: true }).data;
  const select = (to: object) =>
    void navigate({ search: (old) => ({ ...old, ...to }), replace: true, resetScroll: false });
  // Rounded to the minute, so that the query key is stable.
  const from = new Date(Math.floor(Date.now() / MINUTE_MS) * MINUTE_MS - TIME_RANGES_MS[range]);
  return (
    <QueryStateView query={query} resourceName={words.trafficNoun}>
      {(traffic) => (
        <>
          <HeadlineMetricTiles traffic={traffic} past={past} />
          <MetricChart
            metricName={parseMetricName(measure)}
            onSelect={(measure) => select({ measure })}
            traffic={traffic}
            past={past}
          />
          <TopItemsPanel
            kinds={["name", ...VAULT_BREAKDOWNS]}
            kind={VAULT_BREAKDOWNS.find((kind) => kind === top) ?? "name"}
            by={by === "bytes" ? "bytes" : "requests"}
            onSelect={select}
            filter={{ from: from.toISOString(), vault }}
            requests={traffic.total.requests}
          />
        </>
      )}
    </QueryStateView>
  );
}
