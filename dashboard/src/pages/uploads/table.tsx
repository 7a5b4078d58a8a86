/** Table of uploads, with those that need attention first. */

import { CircleDashed, FileUp, Pause, Play, RotateCw, X } from "lucide-react";
import { useMemo } from "react";
import { escapeInvisible } from "@/format/escape";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { RetryButton } from "@/pages/files/retry";
import { splitPath } from "@/pages/files/split-path";
import { Badge } from "@/ui/badge";
import { Button } from "@/ui/button";
import { cn } from "@/ui/classes";
import { type Column, DataTable } from "@/ui/data-table";
import { toast } from "@/ui/toast";
import { UntrustedText } from "@/ui/untrusted-text";
import { FilePickerButton } from "./choose";
import { CopyLinksButton } from "./copy-links";
import { describeUpload } from "./describe-upload";
import { pauseUploads, removeUploads, resumeUploads, resumeWithFile, updateUploads } from "./queue";
import { getUploadStage, isFailedOrExpired, type Upload } from "./upload";
import { words } from "./words";

/** Class that hides a button's label in narrow panels, leaving only its icon. */
const LABEL_CLASS = "@max-[480px]:sr-only";

const getId = ({ id }: Upload) => id;
const needsAttention = (upload: Upload) => getUploadStage(upload) === "blocked";

export function UploadsTable({ uploads }: { uploads: readonly Upload[] }) {
  const columns = useMemo(
    (): Column<Upload>[] => [
      {
        id: "file",
        header: words.file,
        width: "40%",
        sortKey: ({ name }) => name,
        cell: ({ name, vault }) => {
          const [folder, last] = splitPath(name);
          return (
            <div className="min-w-28 @max-[480px]:min-w-20">
              <div className="w-0 min-w-full">
                <UntrustedText truncate="line" text={last} />
                <UntrustedText
                  truncate="line"
                  text={`${vault}/${folder}`}
                  className="text-xs text-muted-foreground"
                />
              </div>
            </div>
          );
        },
      },
      {
        id: "size",
        header: words.size,
        isNumeric: true,
        hidePriority: 2,
        sortKey: ({ size }) => size,
        cell: ({ size }) => formatQuantity(byteQuantity(size)),
      },
      {
        id: "way",
        header: words.stages,
        hidePriority: 4,
        cell: (upload) => <StageProgress upload={upload} />,
      },
      {
        id: "state",
        header: words.state,
        width: "34%",
        cell: (upload) => <UploadStateCell upload={upload} />,
      },
      {
        id: "actions",
        header: "",
        isNumeric: true,
        cell: (upload) => <UploadRowActions upload={upload} />,
      },
    ],
    [],
  );
  return (
    <DataTable
      label={words.uploads}
      items={uploads}
      columns={columns}
      getId={getId}
      needsAttention={needsAttention}
    />
  );
}

function StageProgress({ upload }: { upload: Upload }) {
  const { stages, tone } = describeUpload(upload);
  const fill = { ok: "bg-chart-1", warn: "bg-warn-line", bad: "bg-destructive-line" }[tone];
  return (
    <div aria-hidden className="grid w-48 grid-cols-3 gap-[3px]">
      {stages.map((part, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: the three stages are fixed
        <span key={index} className="h-1.5 overflow-hidden rounded-[1px] bg-muted">
          <span
            className={cn("block h-full", upload.state === "paused" ? "bg-chart-past" : fill)}
            style={{ width: `${part * 100}%` }}
          />
        </span>
      ))}
    </div>
  );
}

function UploadStateCell({ upload }: { upload: Upload }) {
  const { tone, title, detail, isBusy } = describeUpload(upload);
  const icon =
    upload.state === "paused"
      ? Pause
      : isBusy || upload.state === "waiting"
        ? CircleDashed
        : undefined;
  return (
    <div className="min-w-28">
      <Badge tone={tone} {...(icon && { icon })} className="whitespace-normal">
        {title}
      </Badge>
      {detail && (
        <small className="block text-xs wrap-anywhere text-muted-foreground">
          {escapeInvisible(detail)}
        </small>
      )}
    </div>
  );
}

function UploadRowActions({ upload }: { upload: Upload }) {
  const { id, state, file, name } = upload;
  const selected = (file: File | undefined) => {
    if (file && !resumeWithFile(upload, file))
      toast.error(words.fileMismatch(escapeInvisible(name)));
  };
  const isNotStored = file !== undefined && isFailedOrExpired(file);
  return (
    <div className="flex items-center justify-end gap-1 @max-[680px]:flex-col @max-[680px]:items-end">
      {(state === "sending" || state === "waiting") && (
        <Button onClick={() => pauseUploads([id])}>
          <Pause /> <span className={LABEL_CLASS}>{words.pause}</span>
        </Button>
      )}
      {state === "paused" && (
        <Button onClick={() => resumeUploads([id])}>
          <Play /> <span className={LABEL_CLASS}>{words.resume}</span>
        </Button>
      )}
      {file && (
        <RetryButton file={file} done={(file) => updateUploads(new Map([[id, { file }]]))} />
      )}
      {(state === "lost" || isNotStored) && (
        <FilePickerButton pickerType="file" choose={([first]) => selected(first?.file)}>
          <FileUp /> <span className={LABEL_CLASS}>{words.chooseFile}</span>
        </FilePickerButton>
      )}
      {(state === "refused" || state === "broken") && (
        <Button onClick={() => resumeUploads([id])}>
          <RotateCw /> <span className={LABEL_CLASS}>{words.tryAgain}</span>
        </Button>
      )}
      {file && !isNotStored && (
        <CopyLinksButton files={[file]}>
          <span className={LABEL_CLASS}>{words.copyLink}</span>
        </CopyLinksButton>
      )}
      {(needsAttention(upload) || state === "paused") && (
        <Button
          kind="ghost"
          size="icon"
          aria-label={words.remove}
          onClick={() => removeUploads([id])}
        >
          <X />
        </Button>
      )}
    </div>
  );
}
