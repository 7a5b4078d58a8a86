/** Distinguishes the rows of a top list that are versions of the same file. */

import type { Top } from "@wcdn/client";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { isVersionStoredInBlob } from "@/pages/explorer/blob-files";
import { words } from "./words";

/** Shows the row's version if its file is listed more than once, or its short ID if the version is unknown. */
export function TopFileVersionLabel({
  item,
  items = [],
}: {
  item: Top;
  items: readonly Top[] | undefined;
}) {
  const { file, name: id } = item;
  const isRepeated = Boolean(file) && items.some((item) => item.file === file && item.name !== id);
  const enabled = useCanCall("listVersions") && isRepeated;
  const { data } = useApiQuery("listVersions", { id: file ?? "" }, { enabled });
  if (!isRepeated) return null;
  const version = data?.items.find((version) => isVersionStoredInBlob(version, id))?.version;
  return (
    <small className="ml-1.5 text-xs whitespace-nowrap text-muted-foreground">
      {version ? words.version(version) : `${id.slice(0, 6)}…${id.slice(-5)}`}
    </small>
  );
}

/** Returns the most readable name of an item. A site's file is shown by its path on the site. */
export function topItemLabel({ name, file, site, path }: Top): string {
  return site && path ? `${site}${path}` : file || name;
}
