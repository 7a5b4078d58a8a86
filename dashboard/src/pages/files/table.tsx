/** Table of files and folders, with bulk actions. */

import { Link } from "@tanstack/react-router";
import type { File, Vault } from "@wcdn/client";
import { CircleDashed, Folder as FolderIcon } from "lucide-react";
import { useMemo } from "react";
import { findVault } from "@/api/vault";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { formatDate } from "@/format/times";
import { needsOperatorAction, regionCoverage } from "@/pages/uploads/upload";
import { Badge, Tag } from "@/ui/badge";
import { type Column, DataTable } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { BulkActions } from "./bulk";
import { EncryptedIcon } from "./encryption";
import { FileExpiry } from "./expiry";
import { FolderBulkActions } from "./folder-bulk";
import { type FileOrFolder, type Folder, isFile, isFolderView } from "./folders";
import { Thumbnail } from "./media/thumbnail";
import { type FilesSearchParams, useUpdateSearchParams } from "./search";
import { splitPath } from "./split-path";
import { words } from "./words";

const getId = (row: FileOrFolder) => (isFile(row) ? row.id : row.name);
/** Folders and failed files stay at the top in every sort order. */
const needsAttention = (row: FileOrFolder) => !isFile(row) || row.status === "failed";
const getRowModifiedTime = (row: FileOrFolder) => (isFile(row) && row.changedAt) || "";

interface Props {
  rows: readonly FileOrFolder[];
  vaults: readonly Vault[];
  view: FilesSearchParams;
  pagination: { hasNextPage: boolean; isFetchingNextPage: boolean; fetchNextPage: () => unknown };
}

export function FilesTable({ rows, vaults, view, pagination }: Props) {
  const updateSearch = useUpdateSearchParams();
  const showsAllVaults = !view.vault;
  const isTrash = view.trashed !== undefined;
  const isGrouped = isFolderView(view);
  const columns = useMemo(
    (): Column<FileOrFolder>[] => [
      {
        id: "name",
        header: words.name,
        width: "60%",
        sortKey: ({ name }) => name,
        cell: (row) =>
          isFile(row) ? (
            <FileName
              file={row}
              vault={findVault(vaults, row.vaultId)}
              showsAllVaults={showsAllVaults}
              showsPath={!isGrouped}
            />
          ) : (
            <FolderName folder={row} />
          ),
      },
      {
        id: "tags",
        header: words.tags,
        hidePriority: 4,
        cell: (row) => isFile(row) && <FileTags file={row} />,
      },
      {
        id: "size",
        header: words.size,
        isNumeric: true,
        hidePriority: 2,
        sortKey: (row) => (isFile(row) ? row.size : 0),
        cell: (row) => (isFile(row) ? formatQuantity(byteQuantity(row.size)) : "–"),
      },
      {
        id: "regions",
        header: words.regions,
        hidePriority: 2,
        cell: (row) => isFile(row) && <ServingStatus file={row} />,
      },
      {
        id: "expires",
        header: words.expires,
        sortKey: (row) =>
          isFile(row) && row.endsAt ? Date.parse(row.endsAt) : Number.MAX_SAFE_INTEGER,
        cell: (row) =>
          isFile(row) && <FileExpiry file={row} vault={findVault(vaults, row.vaultId)} />,
      },
      {
        id: "changed",
        header: words.changed,
        isNumeric: true,
        hidePriority: 3,
        sortKey: getRowModifiedTime,
        cell: (row) =>
          getRowModifiedTime(row) ? formatDate(new Date(getRowModifiedTime(row))) : "–",
      },
    ],
    [showsAllVaults, isGrouped, vaults],
  );
  return (
    <DataTable
      label={words.files}
      items={rows}
      columns={columns}
      getId={getId}
      needsAttention={needsAttention}
      open={(row) => updateSearch(isFile(row) ? { id: row.id } : { prefix: row.name })}
      openId={view.id}
      bulkActions={(selected, clear) =>
        selected.every(isFile) ? (
          <BulkActions files={selected} clear={clear} isTrash={isTrash} />
        ) : (
          view.vault && <FolderBulkActions vault={view.vault} rows={selected} clear={clear} />
        )
      }
      pagination={pagination}
    />
  );
}

function FolderName({ folder: { name } }: { folder: Folder }) {
  return (
    <div className="flex w-0 min-w-full items-center gap-2">
      <FolderIcon aria-hidden className="flex-none text-muted-foreground" />
      <Link to="/files" search={(current) => ({ ...current, prefix: name })} className="min-w-6">
        <UntrustedText truncate="line" text={`${splitPath(name.slice(0, -1))[1]}/`} />
      </Link>
    </div>
  );
}

interface FileNameProps {
  file: File;
  vault: Vault | undefined;
  showsAllVaults: boolean;
  showsPath: boolean;
}

/** In a flat list, the path before the name links to the file's folder. */
function FileName({ file, vault, showsAllVaults, showsPath }: FileNameProps) {
  const [folder, last] = splitPath(file.name);
  return (
    <div className="flex w-0 min-w-full items-baseline">
      <Thumbnail file={file} vault={vault} />
      {showsPath && (folder || showsAllVaults) && (
        <Link
          to="/files"
          search={(current) => ({ ...current, vault: file.vault, prefix: folder || undefined })}
          className="max-w-[50%] flex-none text-muted-foreground hover:underline"
        >
          <UntrustedText
            truncate="line"
            text={showsAllVaults ? `${file.vault}/${folder}` : folder}
          />
        </Link>
      )}
      <Link to="/files" search={(current) => ({ ...current, id: file.id })} className="min-w-6">
        <UntrustedText truncate="line" text={last} />
      </Link>
      {file.serverSideEncryption && (
        <span className="ml-1.5 flex self-center">
          <EncryptedIcon />
        </span>
      )}
    </div>
  );
}

function FileTags({ file: { tags } }: { file: File }) {
  return (
    <span className="flex gap-1">
      {tags.slice(0, 2).map((tag) => (
        <Link
          key={tag}
          to="/files"
          search={(current) => ({ ...current, tag })}
          className="max-w-24"
        >
          <Tag>
            <UntrustedText truncate="line" text={tag} />
          </Tag>
        </Link>
      ))}
      {tags.length > 2 && <span className="text-muted-foreground">+{tags.length - 2}</span>}
    </span>
  );
}

/** Badge with the number of regions that serve a file, or its status if it is not served. */
export function ServingStatus({ file }: { file: File }) {
  const { all, servedRegions } = regionCoverage(file);
  if (file.status === "failed") return <Badge tone="bad">{words.notStored}</Badge>;
  if (file.status === "expired") return <Badge tone="warn">{words.expired}</Badge>;
  if (needsOperatorAction(file)) return <Badge tone="warn">{words.stalled}</Badge>;
  if (file.status !== "certified") return <Badge icon={CircleDashed}>{words.storing}</Badge>;
  if (all.length === 0) return <Badge tone="warn">{words.noRegions}</Badge>;
  const isEverywhere = servedRegions.length === all.length;
  return (
    <Badge {...(!isEverywhere && { icon: CircleDashed })}>
      {servedRegions.length}/{all.length}
    </Badge>
  );
}
