/** Finds the files that use or used a blob, and the blob's expiry on Walrus. */

import type { File, Version } from "@wcdn/client";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";

export interface BlobFiles {
  /** Files that use the blob. Undefined while loading, or if the key may not list files. */
  files: readonly File[] | undefined;
  hasMore: boolean;
  /** A file version stored as the blob or inside it, which gives the blob's expiry. */
  version: Version | undefined;
}

const MAX_LISTED_FILES_PER_BLOB = 20;

/** Fetches the files that use a blob. Sends no request if `id` is undefined. */
export function useBlobFiles(id: string | undefined): BlobFiles {
  const enabled = useCanCall("listFiles") && id !== undefined;
  const params = { blobId: id ?? "", limit: MAX_LISTED_FILES_PER_BLOB };
  const active = useApiQuery("listFiles", params, { pollSeconds: 30, enabled });
  const trashed = useApiQuery(
    "listFiles",
    { ...params, trashed: true },
    { pollSeconds: 30, enabled },
  );
  const isLoaded = id !== undefined && active.data !== undefined && trashed.data !== undefined;
  const files = isLoaded ? [...active.data.items, ...trashed.data.items] : undefined;
  const current = files?.find((file) => isVersionStoredInBlob(file, id));
  // No file has the blob as its current version, so search an older file's history.
  const previous = current ? undefined : files?.[0]?.id;
  const canListVersions = useCanCall("listVersions") && previous !== undefined;
  const versions = useApiQuery(
    "listVersions",
    { id: previous ?? "" },
    { enabled: canListVersions },
  );
  return {
    files,
    hasMore: Boolean(active.data?.next || trashed.data?.next),
    version:
      current ??
      (previous
        ? versions.data?.items.find((version) => isVersionStoredInBlob(version, id))
        : undefined),
  };
}

/** Length of the prefix that a quilt's ID shares with its patch IDs. The next character mixes in bits of the patch. */
const QUILT_PREFIX_LENGTH = 42;

/** Returns whether a version is stored as this blob, or as a patch of it if the blob is a quilt. */
export function isVersionStoredInBlob(
  { blobId }: Pick<Version, "blobId">,
  id: string | undefined,
): boolean {
  if (!blobId || id === undefined) return false;
  return (
    blobId === id ||
    (blobId.length > id.length && blobId.startsWith(id.slice(0, QUILT_PREFIX_LENGTH)))
  );
}
