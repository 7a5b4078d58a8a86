/** How much viewers take, how that compares, and who takes it. */

import { useNavigate } from "@tanstack/react-router";
import { X } from "lucide-react";
import { useSession } from "@/api/session";
import { useTraffic } from "@/api/traffic";
import { RANGES, useView } from "@/api/view";
import { Route } from "@/routes/analytics";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { Foreign } from "@/ui/foreign";
import { Notice } from "@/ui/notice";
import { PageHeader } from "@/ui/page-header";
import { Failed } from "@/ui/state-view";
import { CsvButton } from "./csv";
import { chosen, isBound, kindsOf } from "./filter";
import { KeyFigures } from "./key-figures";
import { measureOf } from "./measures";
import { OverTime } from "./over-time";
import { Regions } from "./regions";
import { sentence } from "./sentence";
import { Top } from "./top";
import { Usage } from "./usage";
import { words } from "./words";

const MINUTE = 60_000;

export function Analytics() {
  const { measure, top, by, month, owner, ...named } = Route.useSearch();
  const { region, range } = useView();
  const navigate = useNavigate();
  const isKeyBound = useSession(({ key }) => isBound(key));
  const subject = chosen({ ...named, region });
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
  const said = data && sentence(data, range);
  const kinds = kindsOf(subject?.[0], isKeyBound);
  const kind = kinds.find((it) => it === top) ?? kinds[0];
  // The same question for a minute, so that it is one answer.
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
          <Foreign className="font-semibold" of={subject[1]} />.{" "}
          {region && words.unfiltered(region)}
        </Notice>
      )}
      {!data && error ? (
        <Failed what={words.traffic} error={error} retry={refetch} />
      ) : (
        <KeyFigures traffic={data} past={past.data} />
      )}
      {data && (
        <OverTime
          measure={measureOf(measure)}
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
