/** Details panel of a blob, with copyable IDs and URLs. */

import { Link } from "@tanstack/react-router";
import type { Explanation, File, Version } from "@wcdn/client";
import { type ReactNode, useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { fileLabel } from "@/format/files";
import { shellQuote } from "@/format/shell";
import { SignedUrlDialog, toSigningTarget } from "@/pages/files/link-dialog";
import { words as fileWords } from "@/pages/files/words";
import { useIsFileInPublicVault } from "@/pages/uploads/links";
import { Button } from "@/ui/button";
import { CopyableCommand, CopyableId, CopyButton } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize, FormattedTimestamp } from "@/ui/value";
import { type BlobFiles, isVersionStoredInBlob } from "./blob-files";
import { summarizeCache } from "./cache-summary";
import { words } from "./words";

interface Props {
  explanation: Explanation;
  isPatch: boolean;
  files: BlobFiles;
  /** URL of the blob on a serving edge. Undefined for ciphertext. */
  url: string | undefined;
}

export function BlobProperties({ explanation, isPatch, files, url }: Props) {
  const { id, blocked, pinned } = explanation;
  const { level, fetchedAt, ...held } = summarizeCache(explanation);
  const { version } = files;
  // A quilt does not have the size or type of a file inside it.
  const own = version?.blobId === id ? version : undefined;
  const isPublic = useIsFileInPublicVault();
  const isEncrypted = (file: File) => file.serverSideEncryption && isVersionStoredInBlob(file, id);
  const restricted = files.files?.filter((file) => !isPublic(file) && !isEncrypted(file)) ?? [];
  const length = own?.size ?? held.length;
  const type = own?.contentType ?? held.contentType;
  return (
    <Panel title={words.details}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <DescriptionList
          items={[
            [words.file, files.files && <BlobFileList key="files" blobFiles={files} id={id} />],
            [isPatch ? words.patch : words.id, <CopyableId key="id" value={id} />],
            [words.cid, own?.cid ? <CopyableId key="cid" value={own.cid} /> : undefined],
            [
              words.size,
              length === undefined ? (
                <PropertyFootnote key="size">{words.unknownSize}</PropertyFootnote>
              ) : (
                <span key="size">
                  <FormattedByteSize value={length} />
                  {type && (
                    <>
                      , <UntrustedText text={type} />
                    </>
                  )}
                </span>
              ),
            ],
            [
              words.verification,
              level && (
                <>
                  {words.levels[level]}
                  <PropertyFootnote>{words.levelNotes[level]}</PropertyFootnote>
                </>
              ),
            ],
            [words.fetched, fetchedAt && <FormattedTimestamp at={fetchedAt} relative />],
            [words.pinned, pinned ? <BlobPinSummary key="pinned" id={id} /> : words.no],
            [words.blocked, blocked ? <BlocklistEntryLink key="blocked" id={id} /> : words.no],
            [
              words.storageExpiry,
              version?.endsAt ? <StorageExpiry key="ends" version={version} /> : undefined,
            ],
            [
              fileWords.encryption.label,
              own?.serverSideEncryption ? fileWords.encryption.ciphertext : undefined,
            ],
            [words.url, url && <BlobUrls key="urls" url={url} id={id} restricted={restricted} />],
          ]}
        />
        {url && <CopyableCommand>{`curl -sSo blob ${shellQuote(url)}`}</CopyableCommand>}
      </PanelBody>
    </Panel>
  );
}

function PropertyFootnote({ children }: { children: ReactNode }) {
  return <small className="block text-xs text-muted-foreground">{children}</small>;
}

function BlobFileList({
  blobFiles: { files = [], hasMore },
  id,
}: {
  blobFiles: BlobFiles;
  id: string;
}) {
  if (files.length === 0) return <PropertyFootnote>{words.noFile}</PropertyFootnote>;
  return (
    <ul className="grid gap-1">
      {files.map((file) => (
        <li key={file.id}>
          <Link to="/files" search={{ id: file.id }} className="link break-all">
            <UntrustedText text={fileLabel(file)} />
          </Link>
          <PropertyFootnote>{describeFileVersion(file, id)}</PropertyFootnote>
        </li>
      ))}
      {hasMore && (
        <li>
          <PropertyFootnote>{words.moreFiles}</PropertyFootnote>
        </li>
      )}
    </ul>
  );
}

function describeFileVersion(file: File, id: string): string {
  const { version, versions, trashedAt } = file;
  const description = isVersionStoredInBlob(file, id)
    ? words.version(version, versions)
    : words.formerVersion;
  return trashedAt ? `${description}, ${words.inTrash}` : description;
}

function BlobPinSummary({ id }: { id: string }) {
  const { data } = useApiQuery("getPin", { id }, { enabled: useCanCall("getPin") });
  if (!data) return words.yes;
  return (
    <>
      <Link to="/pins" search={{ id }} className="link">
        <UntrustedText text={words.pinnedBy(data.by)} />
      </Link>
      , <FormattedTimestamp at={data.pinnedAt} />
      {data.note && (
        <PropertyFootnote>
          <UntrustedText text={data.note} />
        </PropertyFootnote>
      )}
    </>
  );
}

function BlocklistEntryLink({ id }: { id: string }) {
  if (!useCanCall("listBlocks")) return words.yes;
  return (
    <Link to="/blocks" search={{ id }} className="link">
      {words.yes}
    </Link>
  );
}

function StorageExpiry({ version: { endsAt, endEpoch } }: { version: Version }) {
  const epoch = typeof endEpoch === "number" ? `, ${words.epoch(endEpoch)}` : "";
  return (
    <>
      {words.expires} <FormattedTimestamp at={endsAt} />
      <PropertyFootnote>
        <FormattedTimestamp at={endsAt} relative />
        {epoch}
      </PropertyFootnote>
    </>
  );
}

/** Shows the blob ID URL. If a vault that is not public holds the blob, a signed URL is offered first. */
function BlobUrls({
  url,
  id,
  restricted,
}: {
  url: string;
  id: string;
  restricted: readonly File[];
}) {
  const [isSigning, setSigning] = useState(false);
  const canSign = useCanCall("createLink");
  const file = restricted.find((file) => file.blobId === id && !file.trashedAt);
  return (
    <>
      {file && canSign && (
        <Button className="mb-1" onClick={() => setSigning(true)}>
          {fileWords.link}
        </Button>
      )}
      <CopyableUrl url={url} />
      {restricted.length > 0 && <PropertyFootnote>{fileWords.byIdWarning}</PropertyFootnote>}
      {file && isSigning && (
        <SignedUrlDialog targets={[toSigningTarget(file)]} close={() => setSigning(false)} />
      )}
    </>
  );
}

function CopyableUrl({ url }: { url: string }) {
  return (
    <span className="flex min-w-0 items-center">
      <span className="truncate font-mono text-[0.92em]" title={url}>
        {url.replace(/^https?:\/\//, "")}
      </span>
      <CopyButton text={url} label={words.copyUrl} />
    </span>
  );
}
