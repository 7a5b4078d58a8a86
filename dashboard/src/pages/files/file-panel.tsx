/** Detail panel of a file: its regions, expiry, URLs and versions. */

import { Link } from "@tanstack/react-router";
import type { File } from "@wcdn/client";
import { FileSearch, Link as LinkIcon, Pencil } from "lucide-react";
import { useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { useViewFilter } from "@/api/view";
import { escapeInvisible } from "@/format/escape";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { formatDate, formatRelative } from "@/format/times";
import { formatSentence } from "@/format/words";
import { describeStorageFailure } from "@/pages/uploads/describe-upload";
import { blobUrl, namedUrl, useIsFileInPublicVault } from "@/pages/uploads/links";
import { regionCoverage } from "@/pages/uploads/upload";
import { Badge } from "@/ui/badge";
import { Button, buttonVariants, CloseButton } from "@/ui/button";
import { CopyableId, CopyButton } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { EditFileDialog } from "./file-dialog";
import { SignedUrlDialog, toSigningTarget } from "./link-dialog";
import { FilePreview } from "./media/preview";
import { FileParts } from "./parts";
import { RetryButton } from "./retry";
import { useUpdateSearchParams } from "./search";
import { splitPath } from "./split-path";
import { expiresSoon } from "./status";
import { ServingStatus } from "./table";
import { FileVersions } from "./versions";
import { words } from "./words";

export function FilePanel({ id }: { id: string }) {
  const updateSearch = useUpdateSearchParams();
  const file = useApiQuery("getFile", { id }, { pollSeconds: 10 });
  const close = <CloseButton close={() => updateSearch({ id: undefined })} />;
  const title = file.data ? splitPath(file.data.name)[1] : words.file;
  return (
    <Panel title={<span className="break-words">{escapeInvisible(title)}</span>} aside={close}>
      <QueryStateView query={file} resourceName={words.fileNoun}>
        {(file) => <FileDetails file={file} />}
      </QueryStateView>
    </Panel>
  );
}

function FileDetails({ file }: { file: File }) {
  const [dialog, setDialog] = useState<"change" | "link">();
  const { region } = useViewFilter();
  const [canExplore, canLink, canWrite] = [
    useCanCall("getBlob"),
    useCanCall("createLink"),
    useCanCall("updateFile"),
  ];
  const close = () => setDialog(undefined);
  const isPublic = useIsFileInPublicVault()(file);
  const byId = file.problem ? undefined : blobUrl(file, region);
  const isOnWalrus = file.status === "certified" && Boolean(file.blobId) && !file.problem;
  const isExposed = isOnWalrus && !isPublic && !file.serverSideEncryption;
  const sign = !file.trashedAt && !file.needsPin && canLink && (
    <Button onClick={() => setDialog("link")}>
      <LinkIcon /> {words.link}
    </Button>
  );
  const { all, servedRegions } = regionCoverage(file);
  const expiresAt = file.endsAt ? new Date(file.endsAt) : undefined;
  const text = expiresAt && words.approximateDate(formatDate(expiresAt), formatRelative(expiresAt));
  return (
    <>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <FilePreview key={`${file.id}/${file.version}`} file={file} />
        {file.problem && (
          <Notice tone={file.status === "failed" ? "bad" : "warn"}>
            {escapeInvisible(describeStorageFailure(file))}
          </Notice>
        )}
        {file.renewalProblem && (
          <Notice tone={file.status === "expired" ? "bad" : "warn"}>
            {escapeInvisible(formatSentence(file.renewalProblem))}
          </Notice>
        )}
        {!isPublic && !file.siteUrl && sign && (
          <div className="grid justify-items-start gap-1.5">
            <p className="text-xs text-muted-foreground">{words.notPublic}</p>
            {sign}
          </div>
        )}
        {file.needsPin && !file.trashedAt && <Notice tone="warn">{words.needsPin}</Notice>}
        {!file.needsPin && <UrlRow name={words.siteUrl} url={file.siteUrl ?? undefined} />}
        <UrlRow name={words.byName} url={namedUrl(file, region)} />
        <UrlRow name={words.byId} url={byId} />
        {isExposed && <Notice tone="warn">{words.byIdWarning}</Notice>}
        {file.status === "certified" && file.preloadSkipped && (
          <p className="text-muted-foreground">{words.notPreloaded(file.preloadSkipped)}</p>
        )}
        <DescriptionList
          items={[
            [
              words.served,
              all.length > 0 && file.status === "certified" ? (
                words.inRegions(servedRegions.length, all.length)
              ) : (
                <ServingStatus key="served" file={file} />
              ),
            ],
            [words.size, formatQuantity(byteQuantity(file.size))],
            [
              words.encryption.label,
              file.serverSideEncryption ? words.encryption.serverSide : undefined,
            ],
            [words.contentType, escapeInvisible(file.contentType)],
            [
              words.expires,
              text &&
                (expiresSoon(file) ? (
                  <Badge key="ends" tone="warn" className="whitespace-normal">
                    {text}
                  </Badge>
                ) : (
                  text
                )),
            ],
            [words.tags, file.tags.length > 0 ? escapeInvisible(file.tags.join(", ")) : undefined],
            [words.id, file.blobId ? <CopyableId key="id" value={file.blobId} /> : undefined],
          ]}
        />
        <div className="flex flex-wrap gap-2">
          {canExplore && file.blobId && (
            <Link to="/explorer" search={{ id: file.blobId }} className={buttonVariants()}>
              <FileSearch /> {words.open}
            </Link>
          )}
          {(isPublic || file.siteUrl) && sign}
          <RetryButton file={file} />
          {!file.trashedAt && canWrite && (
            <Button onClick={() => setDialog("change")}>
              <Pencil /> {words.editFile}
            </Button>
          )}
        </div>
      </PanelBody>
      <FileParts file={file} />
      <FileVersions file={file} />
      {dialog === "link" && <SignedUrlDialog targets={[toSigningTarget(file)]} close={close} />}
      {dialog === "change" && <EditFileDialog id={file.id} close={close} />}
    </>
  );
}

function UrlRow({ name, url }: { name: string; url: string | undefined }) {
  if (!url) return null;
  // Show only the path, to save space. The browser shows the full URL on hover.
  const path = url.replace(/^https?:\/\/[^/]+/, "");
  return (
    <div className="grid min-h-control grid-cols-[68px_minmax(0,1fr)_auto] items-center gap-2 rounded-sm bg-muted pl-2 text-xs">
      <span className="text-muted-foreground">{name}</span>
      <a href={url} target="_blank" rel="noreferrer" className="link min-w-0">
        <UntrustedText truncate="line" text={path} className="font-mono" />
      </a>
      <CopyButton text={url} label={words.copyUrl(name)} className="mr-0.5" />
    </div>
  );
}
