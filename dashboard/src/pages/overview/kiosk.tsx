/** Kiosk mode: the overview's status line and region timeline, sized to be read from five metres. */

import { Link } from "@tanstack/react-router";
import { LiveConnectionIndicator } from "@/shell/live-state";
import { useLiveUpdates } from "@/shell/live-updates";
import { OfflineNotice } from "@/shell/offline";
import { words as shellWords } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { useOverviewData } from "./data";
import { HealthPanel } from "./health";
import RegionTimeline from "./region-timeline";
import { words } from "./words";

export function KioskView() {
  const { nodes, origins, health, status, canReadNodes, canReadTraffic } = useOverviewData();
  useLiveUpdates();
  return (
    <main className="[&_#page-status]:text-xl [&_#page-status_svg]:size-6 grid grid-cols-[minmax(0,1fr)] gap-4 p-6 lg:[zoom:1.3] 2xl:[zoom:1.8] min-[3800px]:[zoom:3.6] [&_h1]:text-2xl">
      <OfflineNotice />
      <PageHeader name={shellWords.pages.overview} {...status} />
      {health && health.state !== "ok" && <HealthPanel report={health} />}
      {canReadTraffic && canReadNodes && <RegionTimeline nodes={nodes} origins={origins ?? []} />}
      <footer className="flex items-center justify-between text-xs">
        <Link to="/" className="link">
          {words.exitKiosk}
        </Link>
        <LiveConnectionIndicator />
      </footer>
    </main>
  );
}
