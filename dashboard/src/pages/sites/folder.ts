/** Decides which files of a dropped or chosen folder belong to a deploy. */

import { isSkippedAsHidden } from "@wcdn/client";
import { withoutTopFolder } from "@/pages/uploads/dropped";
import type { SelectedFile } from "@/pages/uploads/queue";

export interface SiteFolder {
  /** The folder's own name, or undefined if several items were dropped. */
  name: string | undefined;
  /** The files, with their paths below the site's root. */
  files: { path: string; content: Blob }[];
  /** The number of hidden files that were skipped. */
  hiddenCount: number;
}

/** Moves the folder's contents to the site's root, and skips hidden files. */
export function toSiteFolder(selection: SelectedFile[]): SiteFolder {
  const contents = withoutTopFolder(selection);
  const files = contents
    .filter(({ name }) => !isSkippedAsHidden(name))
    .map(({ name, file }) => ({ path: name, content: file }));
  return {
    name: contents === selection ? undefined : selection[0]?.name.split("/")[0],
    files,
    hiddenCount: selection.length - files.length,
  };
}
