/** Groups the flat file list of the API into the folders and files of one level. */

import type { File } from "@wcdn/client";
import { parted } from "./parted";
import type { Shown } from "./search";

export interface Folder {
  /** The folder's full path, ending in "/". */
  name: string;
  /** The loaded files in the folder and its subfolders. */
  files: File[];
  /** Whether pages that are not loaded yet may hold more of its files. */
  isPartial: boolean;
}

export type Row = File | Folder;

export const isFolder = (row: Row): row is Folder => "files" in row;

export const filesOf = (row: Row): File[] => (isFolder(row) ? row.files : [row]);

/** Search results, tag filters and the trash are always flat lists. */
export function canShowFolders({ vault, q, tag, trashed }: Shown): boolean {
  return Boolean(vault) && !q && !tag && !trashed;
}

export const showsFolders = (shown: Shown): boolean => canShowFolders(shown) && !shown.flat;

/** Returns the folders below `prefix`, then its files. `files` must be sorted by name. */
export function groupByFolder(files: readonly File[], prefix: string, hasMore: boolean): Row[] {
  const depth = parted(prefix)[0].length;
  const folders = new Map<string, Folder>();
  const direct: File[] = [];
  // The previous folder's files remain in the list while the next folder loads.
  for (const file of files.filter(({ name }) => name.startsWith(prefix))) {
    const slash = file.name.indexOf("/", depth);
    if (slash < 0) {
      direct.push(file);
      continue;
    }
    const name = file.name.slice(0, slash + 1);
    const folder = folders.get(name) ?? { name, files: [], isPartial: false };
    folder.files.push(file);
    folder.isPartial = hasMore && file === files.at(-1);
    folders.set(name, folder);
  }
  return [...folders.values(), ...direct];
}
