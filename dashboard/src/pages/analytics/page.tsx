/** The Analytics page: traffic, comparison with the previous period, top requests and usage. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import { X } from "lucide-react";
import { useSession } from "@/api/session";
import { useTraffic } from "@/api/traffic";
import { RANGES, useView } from "@/api/view";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { Notice } from "@/ui/notice";
import { PageHeader } from "@/ui/page-header";
import { LoadError } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { CsvButton } from "./csv";
import { activeFilter, availableRankings, isRestrictedKey } from "./filter";
import { KeyMetrics } from "./key-metrics";
import { MetricChart } from "./metric-chart";
import { parseMetricName } from "./metrics";
import { Regions } from "./regions";
import { analyticsStatus } from "./status";
import { Top } from "./top";
import { Usage } from "./usage";
import { words } from "./words";

const MINUTE = 60_000;

export function Analytics() {
  const { measure, top, by, month, owner, ...named } = useSearch({ from: "/analytics" });
  const { region, range } = useView();
  const navigate = useNavigate();
  const isKeyBound = useSession(({ key }) => isRestrictedKey(key));
  const subject = activeFilter({ ...named, region });
  const filter = subject ? { [subject[0]]: subject[1] } : {};
  const traffic = useTraffic(filter);
  const past = useTraffic(filter, { past: true });
  const choose = (to: object) =>
    void navigate({
      to: "/analytics",
      search: (search) => ({ ...search, ...to }),
      replace: true,
      resetScroll: false,
    });
  const { data, error, refetch } = traffic;
  const said = data && analyticsStatus(data, range);
  const kinds = availableRankings(subject?.[0], isKeyBound);
  const kind = kinds.find((it) => it === top) ?? kinds[0];
  // Round to the minute, so that the query key is stable and the response stays cached.
  const from = new Date(Math.floor(Date.now() / MINUTE) * MINUTE - RANGES[range]).toISOString();
  const times = () => ({ from: new Date(Date.now() - RANGES[range]).toISOString() });
  return (
    <>
      <PageHeader
        name={frame.pages.analytics}
        tone={said?.tone ?? "ok"}
        sentence={said?.sentence}
        detail={said?.detail}
        actions={
          <CsvButton
            call="getTraffic"
            takes={() => ({ ...filter, ...times() })}
            name={`traffic-${range}`}
          />
        }
      />
      {subject && subject[0] !== "region" && (
        <Notice
          action={
            <Button
              onClick={() =>
                choose({ content: undefined, node: undefined, vault: undefined, key: undefined })
              }
            >
              <X /> {words.showAll}
            </Button>
          }
        >
          {words.filtered} {words.only[subject[0]]}{" "}
          <UntrustedText className="font-semibold" of={subject[1]} />.{" "}
          {region && words.unfiltered(region)}
        </Notice>
      )}
      {!data && error ? (
        <LoadError what={words.traffic} error={error} retry={refetch} />
      ) : (
        <KeyMetrics traffic={data} past={past.data} />
      )}
      {data && (
        <MetricChart
          measure={parseMetricName(measure)}
          choose={(measure) => choose({ measure })}
          traffic={data}
          past={past.data}
        />
      )}
      {!subject && !isKeyBound && <Regions from={from} />}
      {kind && (
        <Top
          kinds={kinds}
          kind={kind}
          by={by === "bytes" ? "bytes" : "requests"}
          choose={choose}
          of={{ from, ...(subject?.[0] === "vault" ? { vault: subject[1] } : { region }) }}
          requests={data?.total.requests}
        />
      )}
      <Usage month={month} owner={owner} choose={choose} />
    </>
  );
}
