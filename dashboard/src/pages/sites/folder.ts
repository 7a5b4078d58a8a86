/** Decides which files of a dropped or chosen folder belong to a deploy. */

import { withoutTopFolder } from "@/pages/uploads/dropped";
import type { SelectedFile } from "@/pages/uploads/queue";
import { matchSensitivePath, type SensitivePath } from "@/pages/uploads/sensitive";

export interface SiteFile {
  /** The path below the site's root. */
  path: string;
  content: Blob;
  /** Set if the file is skipped unless the user selects it. */
  finding: SensitivePath | undefined;
}

export interface SiteFolder {
  /** The folder's own name, or undefined if several items were dropped. */
  name: string | undefined;
  files: SiteFile[];
  /** The number of hidden files that were skipped. */
  hiddenCount: number;
  /** Whether the folder looks like source code instead of build output. */
  isProjectRoot: boolean;
}

/** Moves the folder's contents to the site's root, skips hidden files and marks sensitive ones. */
export function toSiteFolder(selection: SelectedFile[]): SiteFolder {
  const contents = withoutTopFolder(selection);
  const files = contents
    .map(({ name, file }, index) => ({
      path: name,
      content: file,
      // The local path is checked, because the top folder may itself be sensitive.
      finding: matchSensitivePath(selection[index]?.name ?? name),
    }))
    .filter(({ path }) => !isHidden(path));
  return {
    name: contents === selection ? undefined : selection[0]?.name.split("/")[0],
    files,
    hiddenCount: selection.length - files.length,
    isProjectRoot: isProjectRoot(files.map(({ path }) => path)),
  };
}

function isProjectRoot(paths: readonly string[]): boolean {
  const has = (folder: string) => paths.some((path) => path.startsWith(`${folder}/`));
  return has("node_modules") || (paths.includes("package.json") && (has("src") || has("dist")));
}

function isHidden(path: string): boolean {
  return /(^|\/)\./.test(path.replace(/^\.well-known\//, ""));
}
