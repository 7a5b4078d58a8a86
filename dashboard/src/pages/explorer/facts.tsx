/** Details panel of a blob, with copyable IDs and URLs. */

import { Link } from "@tanstack/react-router";
import type { Explanation, File, Version } from "@wcdn/client";
import { type ReactNode, useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { shellQuote } from "@/format/shell";
import { SignedUrlDialog, toSigningTarget } from "@/pages/files/link-dialog";
import { words as fileWords } from "@/pages/files/words";
import { useIsPublic } from "@/pages/uploads/links";
import { Button } from "@/ui/button";
import { CopyableId, CopyButton, CopyLine } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { Bytes, Time } from "@/ui/value";
import { type BlobFiles, isStoredIn } from "./blob-files";
import { summarizeCache } from "./cache-summary";
import { words } from "./words";

interface Props {
  explanation: Explanation;
  isPatch: boolean;
  files: BlobFiles;
  /** URL of the blob on a serving edge. */
  url: string | undefined;
}

export function BlobFacts({ explanation, isPatch, files, url }: Props) {
  const { id, blocked, pinned } = explanation;
  const { level, fetchedAt, ...held } = summarizeCache(explanation);
  const { version } = files;
  // A quilt does not have the size or type of a file inside it.
  const own = version?.blobId === id ? version : undefined;
  const isPublic = useIsPublic();
  const restricted = files.files?.filter((file) => !isPublic(file)) ?? [];
  const length = own?.size ?? held.length;
  const type = own?.contentType ?? held.contentType;
  return (
    <Panel title={words.details}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <DescriptionList
          items={[
            [isPatch ? words.patch : words.id, <CopyableId key="id" value={id} />],
            [words.file, files.files && <BlobFileList key="files" blobFiles={files} id={id} />],
            [words.cid, own?.cid ? <CopyableId key="cid" value={own.cid} /> : undefined],
            [
              words.size,
              length === undefined ? (
                <FactNote key="size">{words.unknownSize}</FactNote>
              ) : (
                <span key="size">
                  <Bytes value={length} />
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
                  <FactNote>{words.levelNotes[level]}</FactNote>
                </>
              ),
            ],
            [words.fetched, fetchedAt && <Time at={fetchedAt} relative />],
            [words.pinned, pinned ? <PinnedBy key="pinned" id={id} /> : words.no],
            [words.blocked, blocked ? <BlockedBy key="blocked" id={id} /> : words.no],
            [
              words.storageExpiry,
              version?.endsAt ? <StorageExpiry key="ends" version={version} /> : undefined,
            ],
            [words.url, url && <BlobUrls key="urls" url={url} id={id} restricted={restricted} />],
          ]}
        />
        {url && <CopyLine>{`curl -sSo blob ${shellQuote(url)}`}</CopyLine>}
      </PanelBody>
    </Panel>
  );
}

function FactNote({ children }: { children: ReactNode }) {
  return <small className="block text-xs text-muted-foreground">{children}</small>;
}

function BlobFileList({
  blobFiles: { files = [], hasMore },
  id,
}: {
  blobFiles: BlobFiles;
  id: string;
}) {
  if (files.length === 0) return <FactNote>{words.noFile}</FactNote>;
  return (
    <ul className="grid gap-1">
      {files.map((file) => (
        <li key={file.id}>
          <Link to="/files" search={{ id: file.id }} className="link break-all">
            <UntrustedText text={`${file.vault}/${file.name}`} />
          </Link>
          <FactNote>{describeFileVersion(file, id)}</FactNote>
        </li>
      ))}
      {hasMore && (
        <li>
          <FactNote>{words.moreFiles}</FactNote>
        </li>
      )}
    </ul>
  );
}

function describeFileVersion(file: File, id: string): string {
  const { version, versions, trashedAt } = file;
  const description = isStoredIn(file, id) ? words.version(version, versions) : words.formerVersion;
  return trashedAt ? `${description}, ${words.inTrash}` : description;
}

function PinnedBy({ id }: { id: string }) {
  const { data } = useApiQuery("getPin", { id }, { enabled: useCanCall("getPin") });
  if (!data) return words.yes;
  return (
    <>
      <Link to="/pins" search={{ id }} className="link">
        <UntrustedText text={words.pinnedBy(data.by)} />
      </Link>
      , <Time at={data.pinnedAt} />
      {data.note && (
        <FactNote>
          <UntrustedText text={data.note} />
        </FactNote>
      )}
    </>
  );
}

function BlockedBy({ id }: { id: string }) {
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
      {words.expires} <Time at={endsAt} />
      <FactNote>
        <Time at={endsAt} relative />
        {epoch}
      </FactNote>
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
      {restricted.length > 0 && <FactNote>{fileWords.byIdWarning}</FactNote>}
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
