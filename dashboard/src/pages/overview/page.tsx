/** The Overview page: whether anything is failing, where, and since when. */

import { Link } from "@tanstack/react-router";
import { Monitor } from "lucide-react";
import { useDeferredValue } from "react";
import { useCanCall } from "@/api/session";
import { words as shellWords } from "@/shell/words";
import { buttonVariants } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { TwoColumnLayout } from "@/ui/panel";
import { useOverviewData } from "./data";
import { RecentEvents } from "./events";
import { HeadlineMetricTiles } from "./key-metrics";
import { NeedsAttentionPanel } from "./needs-attention";
import { RegionTimeline } from "./region-timeline";
import type { OverviewStatus } from "./status";
import { TopFiles } from "./top";
import { words } from "./words";

/** A stable empty array, so that memoized components do not re-render. */
const EMPTY_ARRAY: readonly never[] = [];

export function OverviewPage() {
  const { region, nodes, origins, traffic, status, canReadNodes, canReadTraffic } =
    useOverviewData();
  // Content below the fold on a phone renders, and fetches its data, after the visible content.
  const isBelowFoldReady = useDeferredValue(true, false);
  const canAudit = useCanCall("listAudit");
  return (
    <>
      <PageHeader
        name={shellWords.pages.overview}
        tone={status.tone}
        summary={status.summary}
        detail={status.detail && <StatusDetail status={status} />}
        actions={
          <>
            {status.detailsLink && <StatusLink detailsLink={status.detailsLink} />}
            <Link
              to="/wall"
              aria-label={words.enterKiosk}
              title={words.enterKiosk}
              className={buttonVariants({ kind: "ghost", size: "icon" })}
            >
              <Monitor />
            </Link>
          </>
        }
      />
      {canReadTraffic && (
        <HeadlineMetricTiles
          data={traffic.data}
          error={traffic.error}
          retry={traffic.refetch}
          region={region}
        />
      )}
      <TwoColumnLayout
        aside={
          <>
            {canReadNodes && (
              <NeedsAttentionPanel nodes={nodes ?? EMPTY_ARRAY} origins={origins ?? EMPTY_ARRAY} />
            )}
            {isBelowFoldReady && canAudit && <RecentEvents />}
          </>
        }
      >
        {isBelowFoldReady && canReadTraffic && canReadNodes && (
          <RegionTimeline nodes={nodes} origins={origins ?? EMPTY_ARRAY} />
        )}
        {isBelowFoldReady && canReadTraffic && <TopFiles />}
      </TwoColumnLayout>
    </>
  );
}

function StatusDetail({ status: { detail, detailsLink } }: { status: OverviewStatus }) {
  if (!detailsLink?.node) return detail;
  return (
    <>
      <Link to="/nodes" search={{ node: detailsLink.node }} className="link underline">
        {detailsLink.node}
      </Link>{" "}
      {detail}
    </>
  );
}

function StatusLink({
  detailsLink: { page, node },
}: {
  detailsLink: NonNullable<OverviewStatus["detailsLink"]>;
}) {
  if (page === "origins") {
    return (
      <Link to="/origins" className={buttonVariants()}>
        {words.openOrigins}
      </Link>
    );
  }
  return (
    <Link to="/nodes" search={node ? { node } : {}} className={buttonVariants()}>
      {node ? words.openNode : words.openNodes}
    </Link>
  );
}
