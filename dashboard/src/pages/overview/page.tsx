/** The Overview page: the key's sites, traffic, vaults and spend. An operator also sees the network. */

import { Link } from "@tanstack/react-router";
import { FolderUp, Monitor, Upload } from "lucide-react";
import { lazy, Suspense, useState } from "react";
import { hasScope } from "@/api/scopes";
import { useCanCall, useSession } from "@/api/session";
import { useTrafficQuery } from "@/api/traffic";
import { HeadlineMetricTiles } from "@/pages/analytics/key-metrics";
import { FilePickerButton } from "@/pages/uploads/choose";
import type { SelectedFile } from "@/pages/uploads/queue";
import { words as shellWords } from "@/shell/words";
import { buttonVariants } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { TwoColumnLayout } from "@/ui/panel";
import { prefetch } from "@/ui/prefetch";
import { LoadErrorNotice, SkeletonRows } from "@/ui/state-view";
import { SitesPanel, UsagePanel, VaultsPanel } from "./content";
import { useContentData, useOverviewData } from "./data";
import { GetStartedPanel } from "./get-started";
import { HealthPanel } from "./health";
import { lazyPanel } from "./lazy-panel";
import { NeedsAttentionPanel } from "./needs-attention";
import { tenantStatus } from "./status";
import { words } from "./words";

// These are below the fold on a phone, or open on demand, so they are not part of the initial page load.
const RegionTimeline = lazyPanel(() => import("./region-timeline"));
const RecentEvents = lazyPanel(() => import("./events"));
const TopFiles = lazyPanel(() => import("./top"));
const DeployFolder = lazy(prefetch(() => import("./deploy")));

/** A stable empty array, so that memoized components do not re-render. */
const EMPTY_ARRAY: readonly never[] = [];

export function OverviewPage() {
  const network = useOverviewData();
  const { region, nodes, traffic, canReadNodes, canReadTraffic } = network;
  const origins = network.origins ?? EMPTY_ARRAY;
  const { sites, vaults, usage } = useContentData();
  // Load the previous period only after the current one.
  const past = useTrafficQuery({ region }, { previousPeriod: true, enabled: traffic.isSuccess });
  const [files, setFiles] = useState<SelectedFile[]>();
  const canAudit = useCanCall("listAudit");
  const canCreate = useCanCall("createSite");
  const canDeploy = useCanCall("createDeploy") && (canCreate || Boolean(sites?.data?.items.length));
  const canUpload = useSession(({ key }) => hasScope(key?.scopes ?? [], "files:upload"));
  const isNew = canCreate && sites?.data?.items.length === 0 && vaults?.data?.items.length === 0;
  // A network without vaults can still serve Walrus blobs.
  const showTraffic = canReadTraffic && (canReadNodes || !isNew);
  const status = canReadNodes
    ? network.status
    : tenantStatus(network.status, sites?.data, vaults?.data, usage?.data);
  const deployButton = (
    <FilePickerButton pickerType="folder" kind="primary" choose={setFiles}>
      <FolderUp /> {words.deploy}
    </FilePickerButton>
  );
  return (
    <>
      <PageHeader
        name={shellWords.pages.overview}
        tone={status.tone}
        isDetailWarning={!canReadNodes && network.status.tone !== "bad"}
        summary={canReadNodes || sites || usage ? status.summary : words.statusText.noAccess}
        detail={status.detail}
        actions={
          <>
            {canReadNodes && <KioskLink />}
            {canUpload && !isNew && (
              <Link to="/uploads" className={buttonVariants()}>
                <Upload /> {words.upload}
              </Link>
            )}
            {canDeploy && !isNew && deployButton}
          </>
        }
      />
      {network.health && <HealthPanel report={network.health} />}
      {isNew && <GetStartedPanel deployButton={deployButton} />}
      {sites && !isNew && <SitesPanel query={sites} />}
      {!traffic.data && traffic.error ? (
        <LoadErrorNotice
          resourceName={words.traffic}
          error={traffic.error}
          retry={traffic.refetch}
        />
      ) : (
        showTraffic && <HeadlineMetricTiles traffic={traffic.data} past={past.data} />
      )}
      <TwoColumnLayout
        aside={
          <>
            {canReadNodes && <NeedsAttentionPanel nodes={nodes ?? EMPTY_ARRAY} origins={origins} />}
            {usage && !isNew && <UsagePanel query={usage} />}
            <Suspense fallback={<SkeletonRows />}>{canAudit && <RecentEvents />}</Suspense>
          </>
        }
      >
        <Suspense fallback={<SkeletonRows />}>
          {showTraffic && canReadNodes && <RegionTimeline nodes={nodes} origins={origins} />}
          {vaults && !isNew && <VaultsPanel query={vaults} />}
          {showTraffic && <TopFiles />}
        </Suspense>
      </TwoColumnLayout>
      <Suspense>
        {files && <DeployFolder files={files} close={() => setFiles(undefined)} />}
      </Suspense>
    </>
  );
}

function KioskLink() {
  return (
    <Link
      to="/wall"
      aria-label={words.enterKiosk}
      title={words.enterKiosk}
      className={buttonVariants({ kind: "ghost", size: "icon", className: "max-sm:hidden" })}
    >
      <Monitor />
    </Link>
  );
}
