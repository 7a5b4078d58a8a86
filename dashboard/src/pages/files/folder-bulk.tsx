/** Bulk actions for a selection that contains folders. */

import { useQuery } from "@tanstack/react-query";
import type { File } from "@wcdn/client";
import { request } from "@/api/calls";
import { BulkActions } from "./bulk";
import { isFile, type Row } from "./folders";
import { words } from "./words";

const MAX_FILES = 5_000;
const PAGE = 1_000;

interface Props {
  vault: string;
  rows: readonly Row[];
  clear: () => void;
}

/** Offers no action until every file of the selected folders is loaded. */
export function FolderBulk({ vault, rows, clear }: Props) {
  const folders = rows.filter((row) => !isFile(row)).map(({ name }) => name);
  const { data, error } = useQuery({
    queryKey: ["listFiles", { vault, folders }],
    queryFn: ({ signal }) => filesIn(vault, folders, signal),
    gcTime: 0,
  });
  if (error) return <span className="ml-1">{words.selectionFailed(error.message)}</span>;
  if (data === undefined) return <span className="ml-1">{words.selectionLoading}</span>;
  if (data === null) return <span className="ml-1">{words.selectionTooLarge(MAX_FILES)}</span>;
  return <BulkActions files={[...data, ...rows.filter(isFile)]} clear={clear} isTrash={false} />;
}

/** Returns the files in the folders and their subfolders, or null if there are too many. */
async function filesIn(vault: string, folders: string[], signal: AbortSignal) {
  const files: File[] = [];
  for (const prefix of folders) {
    let cursor: string | undefined;
    do {
      const query = { vault, prefix, limit: PAGE, ...(cursor && { cursor }) };
      const { items, next } = await request("listFiles", query, signal);
      files.push(...items);
      if (files.length > MAX_FILES) return null;
      cursor = next ?? undefined;
    } while (cursor);
  }
  return files;
}
