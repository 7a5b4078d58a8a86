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
  /** The root `.assetsignore`, if any. The client applies it, and does not publish it. */
  ignoreFiles: SiteFile[];
  /** The number of hidden files that were skipped. */
  hiddenCount: number;
  /** Whether the folder looks like source code instead of build output. */
  isProjectRoot: boolean;
}

/** Each match is a file or folder with server code. Mirrors `server_bundle` in libs/site/src/checks.rs. */
const SERVER_BUNDLES = [
  /^_worker\.(js|js\.map|bundle)$/,
  /^(.*?\/)?_worker\.js\//,
  /^(netlify\/(edge-)?functions|functions(?=\/api\/|.*(_middleware\.|\[))|.*?\.func)\/(?=.*\.([mc]?js|m?ts)$)/,
  /^server\/(?=((entry|index|main\.server)\.mjs|pages-manifest\.json)$)/,
];

/** Moves the folder's contents to the site's root, skips hidden files and marks sensitive ones. */
export function toSiteFolder(selection: SelectedFile[]): SiteFolder {
  const contents = withoutTopFolder(selection);
  const bundles = [
    ...new Set(
      contents.flatMap(({ name }) =>
        SERVER_BUNDLES.flatMap((pattern) => pattern.exec(name)?.[0] ?? []),
      ),
    ),
  ];
  const all = contents.map(({ name, file }, index) => ({
    path: name,
    content: file,
    // The local path is checked, because the top folder may itself be sensitive.
    finding: matchSensitivePath(selection[index]?.name ?? name) ?? matchBundle(bundles, name),
  }));
  const files = all.filter(({ path }) => !isHidden(path));
  return {
    name: contents === selection ? undefined : selection[0]?.name.split("/")[0],
    files,
    ignoreFiles: all.filter(({ path }) => path === ".assetsignore"),
    hiddenCount: selection.length - files.length,
    isProjectRoot: isProjectRoot(files.map(({ path }) => path)),
  };
}

function matchBundle(bundles: readonly string[], name: string): SensitivePath | undefined {
  const path = bundles.find((bundle) =>
    bundle.endsWith("/") ? name.startsWith(bundle) : name === bundle,
  );
  return path ? { path, reason: "serverCode" } : undefined;
}

function isProjectRoot(paths: readonly string[]): boolean {
  const has = (folder: string) => paths.some((path) => path.startsWith(`${folder}/`));
  return has("node_modules") || (paths.includes("package.json") && (has("src") || has("dist")));
}

function isHidden(path: string): boolean {
  return /(^|\/)\./.test(path.replace(/^\.well-known\//, ""));
}
