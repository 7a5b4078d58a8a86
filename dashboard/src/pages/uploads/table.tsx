/** Uploads, those that need somebody first. */

import { CircleDashed, FileUp, Pause, Play, RotateCw, X } from "lucide-react";
import { useMemo } from "react";
import { bytes, text } from "@/format/numbers";
import { visible } from "@/format/visible";
import { parted } from "@/pages/files/parted";
import { RetryButton } from "@/pages/files/retry";
import { Badge } from "@/ui/badge";
import { Button } from "@/ui/button";
import { cn } from "@/ui/classes";
import { type Column, DataTable } from "@/ui/data-table";
import { Foreign } from "@/ui/foreign";
import { toast } from "@/ui/toast";
import { ChooseButton } from "./choose";
import { CopyLinks } from "./copy-links";
import { change, goOn, pause, remove, resume } from "./queue";
import { tell } from "./told";
import { hasEnded, stageOf, type Upload } from "./upload";
import { words } from "./words";

/** Where there is no room, a button has its shape only. */
const LABEL = "@max-[480px]:sr-only";

const idOf = ({ id }: Upload) => id;
const needsYou = (upload: Upload) => stageOf(upload) === "needs you";

export function Uploads({ uploads }: { uploads: readonly Upload[] }) {
  const columns = useMemo(
    (): Column<Upload>[] => [
      {
        id: "file",
        head: words.file,
        width: "40%",
        sort: ({ name }) => name,
        cell: ({ name, vault }) => {
          const [folder, last] = parted(name);
          return (
            <div className="min-w-28">
              <div className="w-0 min-w-full">
                <Foreign fit="line" of={last} />
                <Foreign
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
        cell: ({ size }) => text(bytes(size)),
      },
      { id: "way", head: words.way, rank: 4, cell: (upload) => <Way of={upload} /> },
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
      isUrgent={needsYou}
    />
  );
}

function Way({ of }: { of: Upload }) {
  const { way, tone } = tell(of);
  const fill = { ok: "bg-chart-1", warn: "bg-warn-line", bad: "bg-destructive-line" }[tone];
  return (
    <div aria-hidden className="grid w-48 grid-cols-3 gap-[3px]">
      {way.map((part, at) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: there are always these three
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
  const { tone, title, detail, isBusy } = tell(of);
  const icon =
    of.state === "paused" ? Pause : isBusy || of.state === "waiting" ? CircleDashed : undefined;
  return (
    <div className="min-w-24">
      <Badge tone={tone} {...(icon && { icon })} className="whitespace-normal">
        {title}
      </Badge>
      {detail && (
        <small className="block text-xs break-words text-muted-foreground">{visible(detail)}</small>
      )}
    </div>
  );
}

function Actions({ of }: { of: Upload }) {
  const { id, state, file, name } = of;
  const chosen = (file: File | undefined) => {
    if (file && !goOn(of, file)) toast.failed(words.another(visible(name)));
  };
  const isNotStored = file !== undefined && hasEnded(file);
  return (
    <div className="flex items-center justify-end gap-1">
      {(state === "sending" || state === "waiting") && (
        <Button kind="bare" onClick={() => pause([id])}>
          <Pause /> <span className={LABEL}>{words.pause}</span>
        </Button>
      )}
      {state === "paused" && (
        <Button onClick={() => resume([id])}>
          <Play /> <span className={LABEL}>{words.resume}</span>
        </Button>
      )}
      {file && <RetryButton file={file} done={(file) => change(new Map([[id, { file }]]))} />}
      {(state === "lost" || isNotStored) && (
        <ChooseButton what="file" choose={([first]) => chosen(first?.file)}>
          <FileUp /> <span className={LABEL}>{words.chooseFile}</span>
        </ChooseButton>
      )}
      {(state === "refused" || state === "broken") && (
        <Button onClick={() => resume([id])}>
          <RotateCw /> <span className={LABEL}>{words.tryAgain}</span>
        </Button>
      )}
      {file?.status === "certified" && (
        <CopyLinks files={[file]} isBare>
          <span className={LABEL}>{words.copyLink}</span>
        </CopyLinks>
      )}
      {(needsYou(of) || state === "paused") && (
        <Button kind="bare" size="icon" aria-label={words.remove} onClick={() => remove([id])}>
          <X />
        </Button>
      )}
    </div>
  );
}
