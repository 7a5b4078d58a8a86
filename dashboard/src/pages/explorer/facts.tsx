/** Details panel of a blob, with copyable IDs and URLs. */

import { Link } from "@tanstack/react-router";
import type { Explanation, File, Version } from "@wcdn/client";
import { type ReactNode, useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { shellQuote } from "@/format/shell";
import { LinkDialog, targetOf } from "@/pages/files/link-dialog";
import { words as fileWords } from "@/pages/files/words";
import { useIsPublic } from "@/pages/uploads/links";
import { Button } from "@/ui/button";
import { CopyButton, CopyLine, Id } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Bytes, Time } from "@/ui/figure";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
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
    <Panel title={words.aside}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <DescriptionList
          of={[
            [isPatch ? words.patch : words.id, <Id key="id" of={id} />],
            [words.file, files.files && <Files key="files" of={files} id={id} />],
            [words.cid, own?.cid ? <Id key="cid" of={own.cid} /> : undefined],
            [
              words.size,
              length === undefined ? (
                <Note key="size">{words.unknownSize}</Note>
              ) : (
                <span key="size">
                  <Bytes of={length} />
                  {type && (
                    <>
                      , <UntrustedText of={type} />
                    </>
                  )}
                </span>
              ),
            ],
            [
              words.checked,
              level && (
                <>
                  {words.levels[level]}
                  <Note>{words.levelNotes[level]}</Note>
                </>
              ),
            ],
            [words.fetched, fetchedAt && <Time at={fetchedAt} ago />],
            [words.pinned, pinned ? <PinnedBy key="pinned" id={id} /> : words.no],
            [words.blocked, blocked ? <BlockedBy key="blocked" id={id} /> : words.no],
            [words.ends, version?.endsAt ? <Expiry key="ends" of={version} /> : undefined],
            [words.url, url && <Urls key="urls" url={url} id={id} restricted={restricted} />],
          ]}
        />
        {url && <CopyLine>{`curl -sSo blob ${shellQuote(url)}`}</CopyLine>}
      </PanelBody>
    </Panel>
  );
}

function Note({ children }: { children: ReactNode }) {
  return <small className="block text-xs text-muted-foreground">{children}</small>;
}

function Files({ of: { files = [], hasMore }, id }: { of: BlobFiles; id: string }) {
  if (files.length === 0) return <Note>{words.noFile}</Note>;
  return (
    <ul className="grid gap-1">
      {files.map((file) => (
        <li key={file.id}>
          <Link to="/files" search={{ id: file.id }} className="link break-all">
            <UntrustedText of={`${file.vault}/${file.name}`} />
          </Link>
          <Note>{versionOf(file, id)}</Note>
        </li>
      ))}
      {hasMore && (
        <li>
          <Note>{words.moreFiles}</Note>
        </li>
      )}
    </ul>
  );
}

function versionOf(file: File, id: string): string {
  const { version, versions, trashedAt } = file;
  const which = isStoredIn(file, id) ? words.version(version, versions) : words.formerVersion;
  return trashedAt ? `${which}, ${words.inTrash}` : which;
}

function PinnedBy({ id }: { id: string }) {
  const { data } = useApiQuery("getPin", { id }, { enabled: useCanCall("getPin") });
  if (!data) return words.yes;
  return (
    <>
      <Link to="/pins" search={{ id }} className="link">
        <UntrustedText of={words.pinnedBy(data.by)} />
      </Link>
      , <Time at={data.pinnedAt} />
      {data.note && (
        <Note>
          <UntrustedText of={data.note} />
        </Note>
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

function Expiry({ of: { endsAt, endEpoch } }: { of: Version }) {
  const epoch = typeof endEpoch === "number" ? `, ${words.epoch(endEpoch)}` : "";
  return (
    <>
      {words.until} <Time at={endsAt} />
      <Note>
        <Time at={endsAt} ago />
        {epoch}
      </Note>
    </>
  );
}

/** Shows the blob ID URL. If a vault that is not public holds the blob, a signed URL is offered first. */
function Urls({ url, id, restricted }: { url: string; id: string; restricted: readonly File[] }) {
  const [isSigning, setSigning] = useState(false);
  const maySign = useCanCall("createLink");
  const file = restricted.find((file) => file.blobId === id && !file.trashedAt);
  return (
    <>
      {file && maySign && (
        <Button className="mb-1" onClick={() => setSigning(true)}>
          {fileWords.link}
        </Button>
      )}
      <Address url={url} />
      {restricted.length > 0 && <Note>{fileWords.byIdWarning}</Note>}
      {file && isSigning && (
        <LinkDialog targets={[targetOf(file)]} close={() => setSigning(false)} />
      )}
    </>
  );
}

function Address({ url }: { url: string }) {
  return (
    <span className="flex min-w-0 items-center">
      <span className="truncate font-mono text-[0.92em]" title={url}>
        {url.replace(/^https?:\/\//, "")}
      </span>
      <CopyButton text={url} label={words.copyUrl} />
    </span>
  );
}
