/** Table of files and folders, with bulk actions. */

import { Link } from "@tanstack/react-router";
import type { File } from "@wcdn/client";
import { CircleDashed, Folder as FolderIcon } from "lucide-react";
import { useMemo } from "react";
import { bytes, formatQuantity } from "@/format/numbers";
import { formatDate } from "@/format/times";
import { isStalled, regionsOf } from "@/pages/uploads/upload";
import { Badge, Tag } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { BulkActions } from "./bulk";
import { FolderBulk } from "./folder-bulk";
import { type Folder, isFile, type Row, showsFolders } from "./folders";
import { type FilesSearch, useUpdateSearch } from "./search";
import { splitPath } from "./split-path";
import { words } from "./words";

const idOf = (row: Row) => (isFile(row) ? row.id : row.name);
/** Folders and failed files stay at the top in every sort order. */
const isUrgent = (row: Row) => !isFile(row) || row.status === "failed";
const changedAt = (row: Row) => (isFile(row) && row.changedAt) || "";

interface Props {
  rows: readonly Row[];
  shown: FilesSearch;
  more: { hasNextPage: boolean; isFetchingNextPage: boolean; fetchNextPage: () => unknown };
}

export function Files({ rows, shown, more }: Props) {
  const show = useUpdateSearch();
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
        cell: (row) => (isFile(row) ? formatQuantity(bytes(row.size)) : "–"),
      },
      {
        id: "regions",
        head: words.regions,
        rank: 2,
        cell: (row) => isFile(row) && <ServingStatus of={row} />,
      },
      {
        id: "changed",
        head: words.changed,
        isFigure: true,
        rank: 3,
        sort: changedAt,
        cell: (row) => (changedAt(row) ? formatDate(new Date(changedAt(row))) : "–"),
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
          <BulkActions files={chosen} clear={clear} isTrash={isTrash} />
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
        <UntrustedText fit="line" of={`${splitPath(name.slice(0, -1))[1]}/`} />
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
  const [folder, last] = splitPath(file.name);
  return (
    <div className="flex w-0 min-w-full items-baseline">
      {showsPath && (folder || isOfAll) && (
        <Link
          to="/files"
          search={(known) => ({ ...known, vault: file.vault, prefix: folder || undefined })}
          className="max-w-[50%] flex-none text-muted-foreground hover:underline"
        >
          <UntrustedText fit="line" of={isOfAll ? `${file.vault}/${folder}` : folder} />
        </Link>
      )}
      <Link to="/files" search={(known) => ({ ...known, id: file.id })} className="min-w-6">
        <UntrustedText fit="line" of={last} />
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
            <UntrustedText fit="line" of={tag} />
          </Tag>
        </Link>
      ))}
      {tags.length > 2 && <span className="text-muted-foreground">+{tags.length - 2}</span>}
    </span>
  );
}

/** Badge with the number of regions that serve a file, or its status if it is not served. */
export function ServingStatus({ of }: { of: File }) {
  const { all, there } = regionsOf(of);
  if (of.status === "failed") return <Badge tone="bad">{words.notStored}</Badge>;
  if (of.status === "expired") return <Badge tone="warn">{words.expired}</Badge>;
  if (isStalled(of)) return <Badge tone="warn">{words.heldUp}</Badge>;
  if (of.status !== "certified") return <Badge icon={CircleDashed}>{words.storing}</Badge>;
  if (all.length === 0) return <Badge tone="warn">{words.nowhere}</Badge>;
  const isEverywhere = there.length === all.length;
  return (
    <Badge {...(!isEverywhere && { icon: CircleDashed })}>
      {there.length}/{all.length}
    </Badge>
  );
}
