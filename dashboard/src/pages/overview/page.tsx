/** The Overview page: whether anything is failing, where, and since when. */

import { Link } from "@tanstack/react-router";
import { Monitor } from "lucide-react";
import { useDeferredValue } from "react";
import { useCanCall } from "@/api/session";
import { words as frame } from "@/shell/words";
import { button } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { Columns } from "@/ui/panel";
import { useOverviewData } from "./data";
import { RecentEvents } from "./events";
import { KeyMetrics } from "./key-metrics";
import { NeedsAttention } from "./needs-attention";
import { RegionTimeline } from "./region-timeline";
import type { OverviewStatus } from "./status";
import { TopFiles } from "./top";
import { words } from "./words";

/** A stable empty array, so that memoized components do not re-render. */
const EMPTY: readonly never[] = [];

export function Overview() {
  const { region, nodes, origins, traffic, said, seesNodes, seesTraffic } = useOverviewData();
  // Content below the fold on a phone renders, and fetches its data, after the visible content.
  const isNext = useDeferredValue(true, false);
  const mayAudit = useCanCall("listAudit");
  return (
    <>
      <PageHeader
        name={frame.pages.overview}
        tone={said.tone}
        sentence={said.sentence}
        detail={said.detail && <StatusDetail said={said} />}
        actions={
          <>
            {said.about && <StatusLink about={said.about} />}
            <Link
              to="/wall"
              aria-label={words.wall}
              title={words.wall}
              className={button({ kind: "bare", size: "icon" })}
            >
              <Monitor />
            </Link>
          </>
        }
      />
      {seesTraffic && (
        <KeyMetrics
          data={traffic.data}
          error={traffic.error}
          retry={traffic.refetch}
          region={region}
        />
      )}
      <Columns
        aside={
          <>
            {seesNodes && <NeedsAttention nodes={nodes ?? EMPTY} origins={origins ?? EMPTY} />}
            {isNext && mayAudit && <RecentEvents />}
          </>
        }
      >
        {isNext && seesTraffic && seesNodes && (
          <RegionTimeline nodes={nodes} origins={origins ?? EMPTY} />
        )}
        {isNext && seesTraffic && <TopFiles />}
      </Columns>
    </>
  );
}

function StatusDetail({ said: { detail, about } }: { said: OverviewStatus }) {
  if (!about?.node) return detail;
  return (
    <>
      <Link to="/nodes" search={{ node: about.node }} className="link underline">
        {about.node}
      </Link>{" "}
      {detail}
    </>
  );
}

function StatusLink({ about: { page, node } }: { about: NonNullable<OverviewStatus["about"]> }) {
  if (page === "origins") {
    return (
      <Link to="/origins" className={button()}>
        {words.openOrigins}
      </Link>
    );
  }
  return (
    <Link to="/nodes" search={node ? { node } : {}} className={button()}>
      {node ? words.openNode : words.openNodes}
    </Link>
  );
}
