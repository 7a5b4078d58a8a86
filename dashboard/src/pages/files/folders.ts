/** The rows of the file list: subfolders and files. */

import type { File, Page } from "@wcdn/client";
import type { FilesSearchParams } from "./search";

export interface Folder {
  /** The folder's full path, ending in "/". */
  name: string;
}

export type FileOrFolder = File | Folder;

export const isFile = (row: FileOrFolder): row is File => "id" in row;

/** Filtered lists and the trash are flat, because a bulk action on a folder would include files that they hide. */
export function canShowFolders({ vault, q, tag, expires, trashed }: FilesSearchParams): boolean {
  return Boolean(vault) && !q && !tag && !expires && !trashed;
}

export const isFolderView = (view: FilesSearchParams): boolean =>
  canShowFolders(view) && !view.flat;

export function rowsFromPages(pages: readonly Page<File>[]): FileOrFolder[] {
  return pages.flatMap(({ folders = [], items }) => [
    ...folders.map((name) => ({ name })),
    ...items,
  ]);
}
