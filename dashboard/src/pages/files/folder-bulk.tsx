/** Bulk actions for a selection that contains folders. */

import { useQuery } from "@tanstack/react-query";
import type { File } from "@wcdn/client";
import { callApi } from "@/api/calls";
import { BulkActions } from "./bulk";
import { type FileOrFolder, isFile } from "./folders";
import { words } from "./words";

const MAX_FILES_PER_BULK_ACTION = 5_000;
const PAGE_SIZE = 1_000;

interface Props {
  vault: string;
  rows: readonly FileOrFolder[];
  clear: () => void;
}

/** Offers no action until every file of the selected folders is loaded. */
export function FolderBulkActions({ vault, rows, clear }: Props) {
  const folders = rows.filter((row) => !isFile(row)).map(({ name }) => name);
  const { data, error } = useQuery({
    queryKey: ["listFiles", { vault, folders }],
    queryFn: ({ signal }) => listFilesInFolders(vault, folders, signal),
    gcTime: 0,
  });
  if (error) return <span className="ml-1">{words.selectionFailed(error.message)}</span>;
  if (data === undefined) return <span className="ml-1">{words.selectionLoading}</span>;
  if (data === null)
    return <span className="ml-1">{words.selectionTooLarge(MAX_FILES_PER_BULK_ACTION)}</span>;
  return <BulkActions files={[...data, ...rows.filter(isFile)]} clear={clear} isTrash={false} />;
}

/** Returns the files in the folders and their subfolders, or null if there are too many. */
async function listFilesInFolders(vault: string, folders: string[], signal: AbortSignal) {
  const files: File[] = [];
  for (const prefix of folders) {
    let cursor: string | undefined;
    do {
      const query = { vault, prefix, limit: PAGE_SIZE, ...(cursor && { cursor }) };
      const { items, next } = await callApi("listFiles", query, signal);
      files.push(...items);
      if (files.length > MAX_FILES_PER_BULK_ACTION) return null;
      cursor = next ?? undefined;
    } while (cursor);
  }
  return files;
}
