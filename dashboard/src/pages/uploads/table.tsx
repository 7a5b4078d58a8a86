/** Table of uploads, with those that need attention first. */

import { CircleDashed, FileUp, Pause, Play, RotateCw, X } from "lucide-react";
import { useMemo } from "react";
import { escapeInvisible } from "@/format/escape";
import { bytes, formatQuantity } from "@/format/numbers";
import { RetryButton } from "@/pages/files/retry";
import { splitPath } from "@/pages/files/split-path";
import { Badge } from "@/ui/badge";
import { Button } from "@/ui/button";
import { cn } from "@/ui/classes";
import { type Column, DataTable } from "@/ui/data-table";
import { toast } from "@/ui/toast";
import { UntrustedText } from "@/ui/untrusted-text";
import { ChooseButton } from "./choose";
import { CopyLinks } from "./copy-links";
import { describeUpload } from "./describe-upload";
import { pause, remove, resume, resumeWithFile, updateUploads } from "./queue";
import { isFailedOrExpired, stageOf, type Upload } from "./upload";
import { words } from "./words";

/** Class that hides a button's label in narrow panels, leaving only its icon. */
const LABEL_CLASS = "@max-[480px]:sr-only";

const idOf = ({ id }: Upload) => id;
const needsAttention = (upload: Upload) => stageOf(upload) === "needs you";

export function Uploads({ uploads }: { uploads: readonly Upload[] }) {
  const columns = useMemo(
    (): Column<Upload>[] => [
      {
        id: "file",
        head: words.file,
        width: "40%",
        sort: ({ name }) => name,
        cell: ({ name, vault }) => {
          const [folder, last] = splitPath(name);
          return (
            <div className="min-w-28">
              <div className="w-0 min-w-full">
                <UntrustedText fit="line" of={last} />
                <UntrustedText
                  fit="line"
                  of={`${vault}/${folder}`}
                  className="text-xs text-muted-foreground"
                />
              </div>
            </div>
          );
        },
      },
      {
        id: "size",
        head: words.size,
        isFigure: true,
        rank: 2,
        sort: ({ size }) => size,
        cell: ({ size }) => formatQuantity(bytes(size)),
      },
      { id: "way", head: words.way, rank: 4, cell: (upload) => <StageProgress of={upload} /> },
      { id: "state", head: words.state, width: "34%", cell: (upload) => <State of={upload} /> },
      {
        id: "actions",
        head: "",
        isFigure: true,
        cell: (upload) => <Actions of={upload} />,
      },
    ],
    [],
  );
  return (
    <DataTable
      label={words.uploads}
      items={uploads}
      columns={columns}
      idOf={idOf}
      isUrgent={needsAttention}
    />
  );
}

function StageProgress({ of }: { of: Upload }) {
  const { way, tone } = describeUpload(of);
  const fill = { ok: "bg-chart-1", warn: "bg-warn-line", bad: "bg-destructive-line" }[tone];
  return (
    <div aria-hidden className="grid w-48 grid-cols-3 gap-[3px]">
      {way.map((part, at) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: the three stages are fixed
        <span key={at} className="h-1.5 overflow-hidden rounded-[1px] bg-muted">
          <span
            className={cn("block h-full", of.state === "paused" ? "bg-chart-past" : fill)}
            style={{ width: `${part * 100}%` }}
          />
        </span>
      ))}
    </div>
  );
}

function State({ of }: { of: Upload }) {
  const { tone, title, detail, isBusy } = describeUpload(of);
  const icon =
    of.state === "paused" ? Pause : isBusy || of.state === "waiting" ? CircleDashed : undefined;
  return (
    <div className="min-w-24">
      <Badge tone={tone} {...(icon && { icon })} className="whitespace-normal">
        {title}
      </Badge>
      {detail && (
        <small className="block text-xs break-words text-muted-foreground">
          {escapeInvisible(detail)}
        </small>
      )}
    </div>
  );
}

function Actions({ of }: { of: Upload }) {
  const { id, state, file, name } = of;
  const chosen = (file: File | undefined) => {
    if (file && !resumeWithFile(of, file)) toast.failed(words.another(escapeInvisible(name)));
  };
  const isNotStored = file !== undefined && isFailedOrExpired(file);
  return (
    <div className="flex items-center justify-end gap-1">
      {(state === "sending" || state === "waiting") && (
        <Button kind="bare" onClick={() => pause([id])}>
          <Pause /> <span className={LABEL_CLASS}>{words.pause}</span>
        </Button>
      )}
      {state === "paused" && (
        <Button onClick={() => resume([id])}>
          <Play /> <span className={LABEL_CLASS}>{words.resume}</span>
        </Button>
      )}
      {file && (
        <RetryButton file={file} done={(file) => updateUploads(new Map([[id, { file }]]))} />
      )}
      {(state === "lost" || isNotStored) && (
        <ChooseButton what="file" choose={([first]) => chosen(first?.file)}>
          <FileUp /> <span className={LABEL_CLASS}>{words.chooseFile}</span>
        </ChooseButton>
      )}
      {(state === "refused" || state === "broken") && (
        <Button onClick={() => resume([id])}>
          <RotateCw /> <span className={LABEL_CLASS}>{words.tryAgain}</span>
        </Button>
      )}
      {file?.status === "certified" && (
        <CopyLinks files={[file]} isBare>
          <span className={LABEL_CLASS}>{words.copyLink}</span>
        </CopyLinks>
      )}
      {(needsAttention(of) || state === "paused") && (
        <Button kind="bare" size="icon" aria-label={words.remove} onClick={() => remove([id])}>
          <X />
        </Button>
      )}
    </div>
  );
}
