/** Files, and what can be done with many of them. */

import { Link } from "@tanstack/react-router";
import type { File } from "@wcdn/client";
import { CircleDashed, Folder as FolderIcon } from "lucide-react";
import { useMemo } from "react";
import { bytes, text } from "@/format/numbers";
import { day } from "@/format/times";
import { isHeldUp, regionsOf } from "@/pages/uploads/upload";
import { Badge, Tag } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { Foreign } from "@/ui/foreign";
import { Bulk } from "./bulk";
import { FolderBulk } from "./folder-bulk";
import { type Folder, isFile, type Row, showsFolders } from "./folders";
import { parted } from "./parted";
import { type Shown, useShow } from "./search";
import { words } from "./words";

const idOf = (row: Row) => (isFile(row) ? row.id : row.name);
/** Folders and failed files stay at the top in every sort order. */
const isUrgent = (row: Row) => !isFile(row) || row.status === "failed";
const changedAt = (row: Row) => (isFile(row) && row.changedAt) || "";

interface Props {
  rows: readonly Row[];
  shown: Shown;
  more: { hasNextPage: boolean; isFetchingNextPage: boolean; fetchNextPage: () => unknown };
}

export function Files({ rows, shown, more }: Props) {
  const show = useShow();
  const isOfAll = !shown.vault;
  const isTrash = shown.trashed !== undefined;
  const isGrouped = showsFolders(shown);
  const columns = useMemo(
    (): Column<Row>[] => [
      {
        id: "name",
        head: words.name,
        width: "60%",
        sort: ({ name }) => name,
        cell: (row) =>
          isFile(row) ? (
            <FileName file={row} isOfAll={isOfAll} showsPath={!isGrouped} />
          ) : (
            <FolderName folder={row} />
          ),
      },
      { id: "tags", head: words.tags, rank: 4, cell: (row) => isFile(row) && <Tags of={row} /> },
      {
        id: "size",
        head: words.size,
        isFigure: true,
        sort: (row) => (isFile(row) ? row.size : 0),
        cell: (row) => (isFile(row) ? text(bytes(row.size)) : "–"),
      },
      {
        id: "regions",
        head: words.regions,
        rank: 2,
        cell: (row) => isFile(row) && <Served of={row} />,
      },
      {
        id: "changed",
        head: words.changed,
        isFigure: true,
        rank: 3,
        sort: changedAt,
        cell: (row) => (changedAt(row) ? day(new Date(changedAt(row))) : "–"),
      },
    ],
    [isOfAll, isGrouped],
  );
  return (
    <DataTable
      label={words.files}
      items={rows}
      columns={columns}
      idOf={idOf}
      isUrgent={isUrgent}
      open={(row) => show(isFile(row) ? { id: row.id } : { prefix: row.name })}
      openId={shown.id}
      bulk={(chosen, clear) =>
        chosen.every(isFile) ? (
          <Bulk files={chosen} clear={clear} isTrash={isTrash} />
        ) : (
          shown.vault && <FolderBulk vault={shown.vault} rows={chosen} clear={clear} />
        )
      }
      more={more}
    />
  );
}

function FolderName({ folder: { name } }: { folder: Folder }) {
  return (
    <div className="flex w-0 min-w-full items-center gap-2">
      <FolderIcon aria-hidden className="flex-none text-muted-foreground" />
      <Link to="/files" search={(known) => ({ ...known, prefix: name })} className="min-w-6">
        <Foreign fit="line" of={`${parted(name.slice(0, -1))[1]}/`} />
      </Link>
    </div>
  );
}

interface NameProps {
  file: File;
  isOfAll: boolean;
  showsPath: boolean;
}

/** In a flat list, the path before the name links to the file's folder. */
function FileName({ file, isOfAll, showsPath }: NameProps) {
  const [folder, last] = parted(file.name);
  return (
    <div className="flex w-0 min-w-full items-baseline">
      {showsPath && (folder || isOfAll) && (
        <Link
          to="/files"
          search={(known) => ({ ...known, vault: file.vault, prefix: folder || undefined })}
          className="max-w-[50%] flex-none text-muted-foreground hover:underline"
        >
          <Foreign fit="line" of={isOfAll ? `${file.vault}/${folder}` : folder} />
        </Link>
      )}
      <Link to="/files" search={(known) => ({ ...known, id: file.id })} className="min-w-6">
        <Foreign fit="line" of={last} />
      </Link>
    </div>
  );
}

function Tags({ of: { tags } }: { of: File }) {
  return (
    <span className="flex gap-1">
      {tags.slice(0, 2).map((tag) => (
        <Link key={tag} to="/files" search={(known) => ({ ...known, tag })} className="max-w-24">
          <Tag>
            <Foreign fit="line" of={tag} />
          </Tag>
        </Link>
      ))}
      {tags.length > 2 && <span className="text-muted-foreground">+{tags.length - 2}</span>}
    </span>
  );
}

/** In how many regions it is; a word, if it is in none. */
export function Served({ of }: { of: File }) {
  const { all, there } = regionsOf(of);
  if (of.status === "failed") return <Badge tone="bad">{words.notStored}</Badge>;
  if (of.status === "expired") return <Badge tone="warn">{words.expired}</Badge>;
  if (isHeldUp(of)) return <Badge tone="warn">{words.heldUp}</Badge>;
  if (of.status !== "certified") return <Badge icon={CircleDashed}>{words.storing}</Badge>;
  if (all.length === 0) return <Badge tone="warn">{words.nowhere}</Badge>;
  const isEverywhere = there.length === all.length;
  return (
    <Badge {...(!isEverywhere && { icon: CircleDashed })}>
      {there.length}/{all.length}
    </Badge>
  );
}
