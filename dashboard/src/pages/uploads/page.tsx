/** The Uploads page: progress, uploads that need attention, and the URLs of finished files. */

import { useNavigate } from "@tanstack/react-router";
import { Pause, Play, Upload as UploadIcon } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList } from "@/api/calls";
import { useCanCall, useSession } from "@/api/session";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { SiteVaultNotice, useSiteVault, WITHOUT_SITE_VAULTS } from "@/pages/files/site-vaults";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { Meter } from "@/ui/description-list";
import { PageHeader } from "@/ui/page-header";
import { Panel, PanelBody } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { EmptyState } from "@/ui/state-view";
import { CopyLinksButton } from "./copy-links";
import { UploadedSiteNotices } from "./finished-sites";
import { useUploadPolling } from "./polling";
import { pauseUploads, removeUploads, resumeUploads, useUploads } from "./queue";
import { uploadsStatus } from "./status";
import { UploadsTable } from "./table";
import { UploadDestination } from "./target";
import { getUploadStage, isFailedOrExpired, type Upload, type UploadStage } from "./upload";
import { words } from "./words";

export function UploadsPage({ vault }: { vault?: string | undefined }) {
  const navigate = useNavigate();
  const canList = useCanCall("listVaults");
  const keyVault = useSession(({ key }) => key?.vaults[0]);
  const vaults = useApiList("listVaults", WITHOUT_SITE_VAULTS, { enabled: canList });
  const siteVault = useSiteVault(vaults.items, vault);
  const uploads = useUploads((state) => state.uploads);
  useUploadPolling();
  const first = vaults.items?.find(({ encrypted }) => !encrypted) ?? vaults.items?.[0];
  const { tone, summary, detail } = uploadsStatus(uploads);
  const choose = (vault: string) =>
    void navigate({ to: "/uploads", search: (current) => ({ ...current, vault }), replace: true });
  return (
    <>
      <PageHeader
        name={shellWords.pages.uploads}
        tone={tone}
        summary={summary}
        detail={detail}
        actions={<QueueActions uploads={uploads} />}
      />
      <SiteVaultNotice vault={siteVault} />
      {(!canList || vaults.items) && (
        <UploadDestination
          vaults={canList ? vaults.items : undefined}
          selected={vault ?? (canList ? first?.id : keyVault)}
          choose={choose}
        />
      )}
      <UploadedSiteNotices vaults={vaults.items ?? []} uploads={uploads} />
      <UploadQueuePanel uploads={uploads} />
    </>
  );
}

function QueueActions({ uploads }: { uploads: readonly Upload[] }) {
  const idsOf = (...states: Upload["state"][]) =>
    uploads.filter(({ state }) => states.includes(state)).map(({ id }) => id);
  const active = idsOf("sending", "waiting");
  const paused = idsOf("paused");
  const uploaded = uploads.flatMap(({ file }) => (file && !isFailedOrExpired(file) ? file : []));
  return (
    <>
      {active.length > 0 && (
        <Button onClick={() => pauseUploads(active)}>
          <Pause /> {words.pauseAll}
        </Button>
      )}
      {active.length === 0 && paused.length > 0 && (
        <Button onClick={() => resumeUploads(paused)}>
          <Play /> {words.resumeAll}
        </Button>
      )}
      <CopyLinksButton files={uploaded}>{words.copyLinks}</CopyLinksButton>
    </>
  );
}

const STAGES: readonly UploadStage[] = ["active", "blocked", "served"];

function UploadQueuePanel({ uploads }: { uploads: readonly Upload[] }) {
  const [stage, setStage] = useState<UploadStage | "all">("all");
  const visible = useMemo(
    () =>
      stage === "all" ? uploads : uploads.filter((upload) => getUploadStage(upload) === stage),
    [uploads, stage],
  );
  if (uploads.length === 0) {
    return (
      <Panel>
        <EmptyState
          icon={UploadIcon}
          title={words.empty}
          command="wcdn upload PATHS… --vault VAULT"
        >
          {words.emptyDetail}
        </EmptyState>
      </Panel>
    );
  }
  const served = uploads
    .filter((upload) => getUploadStage(upload) === "served")
    .map(({ id }) => id);
  const countOf = (stage: UploadStage) =>
    uploads.filter((upload) => getUploadStage(upload) === stage).length;
  const name = (value: UploadStage | "all", count: number) => `${words.filters[value]} (${count})`;
  return (
    <Panel
      title={words.fileCount(uploads.length)}
      aside={
        <SegmentedControl
          label={words.state}
          value={stage}
          onChange={setStage}
          options={[
            ["all", name("all", uploads.length)],
            ...STAGES.map((stage) => [stage, name(stage, countOf(stage))] as const),
          ]}
        />
      }
    >
      <TotalProgress uploads={uploads} />
      {visible.length > 0 ? (
        <UploadsTable uploads={visible} />
      ) : (
        <PanelBody className="text-muted-foreground">{words.noMatches}</PanelBody>
      )}
      {served.length > 0 && (
        <footer className="border-t px-4 py-1.5 max-sm:px-3">
          <Button onClick={() => removeUploads(served)}>{words.removeServed}</Button>
        </footer>
      )}
    </Panel>
  );
}

function TotalProgress({ uploads }: { uploads: readonly Upload[] }) {
  const sum = (getValue: (upload: Upload) => number) =>
    uploads.reduce((all, upload) => all + getValue(upload), 0);
  const [sent, size, perSecond] = [
    sum((upload) => upload.sent),
    sum((upload) => upload.size),
    sum((upload) => upload.perSecond),
  ];
  const [sentText, totalText] = words.sentOf(
    formatQuantity(byteQuantity(sent)),
    formatQuantity(byteQuantity(size)),
  );
  return (
    <div className="border-b px-4 py-3 max-sm:px-3">
      <p className="mb-1.5 flex justify-between">
        <span>
          <b>{sentText}</b>
          {totalText}
        </span>
        {perSecond > 0 && (
          <span className="text-muted-foreground">{formatQuantity(byteQuantity(perSecond))}/s</span>
        )}
      </p>
      <Meter label={words.progress} value={sent} max={size} />
    </div>
  );
}
