/** The Uploads page: progress, uploads that need attention, and the URLs of finished files. */

import { useNavigate } from "@tanstack/react-router";
import { Pause, Play, Upload as UploadIcon } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList } from "@/api/calls";
import { useCanCall, useSession } from "@/api/session";
import { bytes, formatQuantity } from "@/format/numbers";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { Meter } from "@/ui/description-list";
import { PageHeader } from "@/ui/page-header";
import { Panel, PanelBody } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { EmptyState } from "@/ui/state-view";
import { CopyLinks } from "./copy-links";
import { FinishedSites } from "./finished-sites";
import { useUploadPolling } from "./polling";
import { pause, remove, resume, useUploads } from "./queue";
import { uploadsStatus } from "./status";
import { Uploads } from "./table";
import { UploadDestination } from "./target";
import { type Stage, stageOf, type Upload } from "./upload";
import { words } from "./words";

export function UploadsPage({ vault }: { vault?: string | undefined }) {
  const navigate = useNavigate();
  const mayList = useCanCall("listVaults");
  const own = useSession(({ key }) => key?.vaults[0]);
  const vaults = useApiList("listVaults", { limit: 1_000 }, { enabled: mayList });
  const uploads = useUploads((state) => state.uploads);
  useUploadPolling();
  const first = vaults.items?.find(({ encrypted }) => !encrypted) ?? vaults.items?.[0];
  const { tone, sentence, detail } = uploadsStatus(uploads);
  const choose = (vault: string) =>
    void navigate({ to: "/uploads", search: (known) => ({ ...known, vault }), replace: true });
  return (
    <>
      <PageHeader
        name={frame.pages.uploads}
        tone={tone}
        sentence={sentence}
        detail={detail}
        actions={<Actions uploads={uploads} />}
      />
      {(!mayList || vaults.items) && (
        <UploadDestination
          vaults={mayList ? vaults.items : undefined}
          chosen={vault ?? (mayList ? first?.id : own)}
          choose={choose}
        />
      )}
      <FinishedSites vaults={vaults.items ?? []} uploads={uploads} />
      <List uploads={uploads} />
    </>
  );
}

function Actions({ uploads }: { uploads: readonly Upload[] }) {
  const idsOf = (...states: Upload["state"][]) =>
    uploads.filter(({ state }) => states.includes(state)).map(({ id }) => id);
  const going = idsOf("sending", "waiting");
  const paused = idsOf("paused");
  const stored = uploads.flatMap(({ file }) => (file?.status === "certified" ? file : []));
  return (
    <>
      {going.length > 0 && (
        <Button onClick={() => pause(going)}>
          <Pause /> {words.pauseAll}
        </Button>
      )}
      {going.length === 0 && paused.length > 0 && (
        <Button onClick={() => resume(paused)}>
          <Play /> {words.resumeAll}
        </Button>
      )}
      <CopyLinks files={stored}>{words.copyLinks}</CopyLinks>
    </>
  );
}

const STAGES: readonly Stage[] = ["under way", "needs you", "served"];

function List({ uploads }: { uploads: readonly Upload[] }) {
  const [stage, setStage] = useState<Stage | "all">("all");
  const shown = useMemo(
    () => (stage === "all" ? uploads : uploads.filter((it) => stageOf(it) === stage)),
    [uploads, stage],
  );
  if (uploads.length === 0) {
    return (
      <Panel>
        <EmptyState icon={UploadIcon} title={words.empty} line="wcdn upload PATHS… --vault VAULT">
          {words.emptyDetail}
        </EmptyState>
      </Panel>
    );
  }
  const served = uploads.filter((it) => stageOf(it) === "served").map(({ id }) => id);
  const number = (of: Stage) => uploads.filter((it) => stageOf(it) === of).length;
  const name = (of: Stage | "all", count: number) => `${words.filters[of]} (${count})`;
  return (
    <Panel
      title={words.fileCount(uploads.length)}
      aside={
        <SegmentedControl
          label={words.state}
          value={stage}
          change={setStage}
          of={[
            ["all", name("all", uploads.length)],
            ...STAGES.map((it) => [it, name(it, number(it))] as const),
          ]}
        />
      }
    >
      <TotalProgress uploads={uploads} />
      {shown.length > 0 ? (
        <Uploads uploads={shown} />
      ) : (
        <PanelBody className="text-muted-foreground">{words.noneSo}</PanelBody>
      )}
      {served.length > 0 && (
        <footer className="border-t px-4 py-1.5 max-sm:px-3">
          <Button kind="bare" onClick={() => remove(served)}>
            {words.removeServed}
          </Button>
        </footer>
      )}
    </Panel>
  );
}

function TotalProgress({ uploads }: { uploads: readonly Upload[] }) {
  const sum = (of: (upload: Upload) => number) => uploads.reduce((all, it) => all + of(it), 0);
  const [sent, size, perSecond] = [
    sum((it) => it.sent),
    sum((it) => it.size),
    sum((it) => it.perSecond),
  ];
  const [there, ofAll] = words.sentOf(formatQuantity(bytes(sent)), formatQuantity(bytes(size)));
  return (
    <div className="border-b px-4 py-3 max-sm:px-3">
      <p className="mb-1.5 flex justify-between">
        <span>
          <b>{there}</b>
          {ofAll}
        </span>
        {perSecond > 0 && (
          <span className="text-muted-foreground">{formatQuantity(bytes(perSecond))}/s</span>
        )}
      </p>
      <Meter label={words.progress} value={sent} most={size} />
    </div>
  );
}
