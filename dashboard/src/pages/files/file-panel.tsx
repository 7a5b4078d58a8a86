/** One file: where it is served, until when, by which links, and what it was before. */

import { Link } from "@tanstack/react-router";
import type { File } from "@wcdn/client";
import { FileSearch, Link as LinkIcon, Pencil } from "lucide-react";
import { useState } from "react";
import { useCall } from "@/api/calls";
import { useMay } from "@/api/session";
import { useView } from "@/api/view";
import { bytes, text } from "@/format/numbers";
import { day, relative } from "@/format/times";
import { visible } from "@/format/visible";
import { linkIn, useIsPublic } from "@/pages/uploads/links";
import { reasonOf } from "@/pages/uploads/told";
import { regionsOf } from "@/pages/uploads/upload";
import { Badge } from "@/ui/badge";
import { Button, button, CloseButton } from "@/ui/button";
import { CopyButton, Id } from "@/ui/copy";
import { Facts } from "@/ui/facts";
import { Foreign } from "@/ui/foreign";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { FileDialog } from "./file-dialog";
import { LinkDialog, targetOf } from "./link-dialog";
import { parted } from "./parted";
import { RetryButton } from "./retry";
import { useShow } from "./search";
import { endsSoon } from "./sentence";
import { Served } from "./table";
import { Versions } from "./versions";
import { words } from "./words";

export function FilePanel({ id }: { id: string }) {
  const show = useShow();
  const file = useCall("getFile", { id }, { every: 10 });
  const close = <CloseButton close={() => show({ id: undefined })} />;
  const title = file.data ? parted(file.data.name)[1] : words.file;
  return (
    <Panel title={<span className="break-words">{visible(title)}</span>} aside={close}>
      <StateView query={file} what={words.theFile}>
        {(file) => <Open file={file} />}
      </StateView>
    </Panel>
  );
}

function Open({ file }: { file: File }) {
  const [asked, setAsked] = useState<"change" | "link">();
  const { region } = useView();
  const [maySee, mayLink, mayWrite] = [
    useMay("getBlob"),
    useMay("createLink"),
    useMay("updateFile"),
  ];
  const close = () => setAsked(undefined);
  const isPublic = useIsPublic()(file);
  const byId = file.problem ? undefined : linkIn(file.urls, region);
  const sign = !file.trashedAt && mayLink && (
    <Button onClick={() => setAsked("link")}>
      <LinkIcon /> {words.link}
    </Button>
  );
  const { all, there } = regionsOf(file);
  const ends = file.endsAt ? new Date(file.endsAt) : undefined;
  const told = ends && words.about(day(ends), relative(ends));
  return (
    <>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        {file.problem && (
          <Notice tone={file.status === "failed" ? "bad" : "warn"}>
            {visible(reasonOf(file))}
          </Notice>
        )}
        {!isPublic && sign && (
          <div className="grid justify-items-start gap-1.5">
            <p className="text-xs text-muted-foreground">{words.notPublic}</p>
            {sign}
          </div>
        )}
        <Address name={words.byName} url={linkIn(file.urlsByName, region)} />
        <Address name={words.byId} url={byId} />
        {!isPublic && byId && <Notice tone="warn">{words.byIdWarning}</Notice>}
        <Facts
          of={[
            [
              words.served,
              all.length > 0 && file.status === "certified" ? (
                words.inRegions(there.length, all.length)
              ) : (
                <Served key="served" of={file} />
              ),
            ],
            [words.size, text(bytes(file.size))],
            [words.kind, visible(file.contentType)],
            [
              words.ends,
              told &&
                (endsSoon(file) ? (
                  <Badge key="ends" tone="warn" className="whitespace-normal">
                    {told}
                  </Badge>
                ) : (
                  told
                )),
            ],
            [words.tags, file.tags.length > 0 ? visible(file.tags.join(", ")) : undefined],
            [words.id, file.blobId ? <Id key="id" of={file.blobId} /> : undefined],
          ]}
        />
        <div className="flex flex-wrap gap-2">
          {maySee && file.blobId && (
            <Link to="/explorer" search={{ id: file.blobId }} className={button()}>
              <FileSearch /> {words.open}
            </Link>
          )}
          {isPublic && sign}
          <RetryButton file={file} />
          {!file.trashedAt && mayWrite && (
            <Button onClick={() => setAsked("change")}>
              <Pencil /> {words.change}
            </Button>
          )}
        </div>
      </PanelBody>
      <Versions file={file} />
      {asked === "link" && <LinkDialog targets={[targetOf(file)]} close={close} />}
      {asked === "change" && <FileDialog file={file} close={close} />}
    </>
  );
}

function Address({ name, url }: { name: string; url: string | undefined }) {
  if (!url) return null;
  // There is room for what differs; where it leads, browsers say.
  const path = url.replace(/^https?:\/\/[^/]+/, "");
  return (
    <div className="grid min-h-control grid-cols-[68px_minmax(0,1fr)_auto] items-center gap-2 rounded-sm bg-muted pl-2 text-xs">
      <span className="text-muted-foreground">{name}</span>
      <a href={url} target="_blank" rel="noreferrer" className="link min-w-0">
        <Foreign fit="line" of={path} className="font-mono" />
      </a>
      <CopyButton text={url} label={words.copyUrl(name)} className="mr-0.5" />
    </div>
  );
}
