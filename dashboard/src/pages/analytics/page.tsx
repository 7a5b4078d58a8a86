/** The Analytics page: traffic, comparison with the previous period, and top requests. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import { X } from "lucide-react";
import { isRestrictedKey } from "@/api/permissions";
import { useSession } from "@/api/session";
import { useTrafficQuery } from "@/api/traffic";
import { useListedVault } from "@/api/vault";
import { TIME_RANGES_MS, useViewFilter } from "@/api/view";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { Notice } from "@/ui/notice";
import { PageHeader } from "@/ui/page-header";
import { LoadErrorNotice } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { CsvButton } from "./csv";
import { activeFilter, availableRankings } from "./filter";
import { HeadlineMetricTiles } from "./key-metrics";
import { MetricChart } from "./metric-chart";
import { parseMetricName } from "./metrics";
import { RegionTrafficPanel } from "./regions";
import { SourcesPanel } from "./sources";
import { analyticsStatus } from "./status";
import { TopItemsPanel } from "./top";
import { words } from "./words";

const MINUTE_MS = 60_000;

export function AnalyticsPage() {
  const { measure, top, by, ...dimensions } = useSearch({ from: "/analytics" });
  const { region, range } = useViewFilter();
  const navigate = useNavigate();
  const isKeyRestricted = useSession(({ key }) => isRestrictedKey(key));
  const dimension = activeFilter({ ...dimensions, region });
  const filter = dimension ? { [dimension[0]]: dimension[1] } : {};
  const vault = useListedVault(dimension?.[0] === "vault" ? dimension[1] : undefined);
  const traffic = useTrafficQuery(filter);
  const past = useTrafficQuery(filter, { previousPeriod: true });
  const onSelect = (to: object) =>
    void navigate({
      to: "/analytics",
      search: (search) => ({ ...search, ...to }),
      replace: true,
      resetScroll: false,
    });
  const { data, error, refetch } = traffic;
  const pageStatus = data && analyticsStatus(data, range);
  const kinds = availableRankings(dimension?.[0], isKeyRestricted);
  const kind = kinds.find((value) => value === top) ?? kinds[0];
  // Round to the minute, so that the query key is stable and the response stays cached.
  const from = new Date(
    Math.floor(Date.now() / MINUTE_MS) * MINUTE_MS - TIME_RANGES_MS[range],
  ).toISOString();
  const times = () => ({ from: new Date(Date.now() - TIME_RANGES_MS[range]).toISOString() });
  return (
    <>
      <PageHeader
        name={shellWords.pages.analytics}
        tone={pageStatus?.tone ?? "ok"}
        summary={pageStatus?.summary}
        detail={pageStatus?.detail}
        actions={
          <CsvButton
            operation="getTraffic"
            getParams={() => ({ ...filter, ...times() })}
            name={`traffic-${range}`}
          />
        }
      />
      {dimension && dimension[0] !== "region" && (
        <Notice
          action={
            <Button
              onClick={() =>
                onSelect({ content: undefined, node: undefined, vault: undefined, key: undefined })
              }
            >
              <X /> {words.showAll}
            </Button>
          }
        >
          {words.filtered} {words.dimensions[vault?.hostedSite ? "site" : dimension[0]]}{" "}
          <UntrustedText
            className="font-semibold"
            text={vault?.hostedSite ?? vault?.name ?? dimension[1]}
          />
          . {region && words.regionIgnored(region)}
        </Notice>
      )}
      {!data && error ? (
        <LoadErrorNotice resourceName={words.traffic} error={error} retry={refetch} />
      ) : (
        <HeadlineMetricTiles traffic={data} past={past.data} />
      )}
      {data && (
        <MetricChart
          metricName={parseMetricName(measure)}
          onSelect={(measure) => onSelect({ measure })}
          traffic={data}
          past={past.data}
        />
      )}
      {data && <SourcesPanel total={data.total} />}
      {!dimension && !isKeyRestricted && <RegionTrafficPanel from={from} />}
      {kind && (
        <TopItemsPanel
          kinds={kinds}
          kind={kind}
          by={by === "bytes" ? "bytes" : "requests"}
          onSelect={onSelect}
          filter={{ from, ...(dimension?.[0] === "vault" ? { vault: dimension[1] } : { region }) }}
          requests={data?.total.requests}
        />
      )}
    </>
  );
}
