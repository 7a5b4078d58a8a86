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

const MAX_FILES = 20;

/** Fetches the files that use a blob. Sends no request if `id` is undefined. */
export function useBlobFiles(id: string | undefined): BlobFiles {
  const enabled = useCanCall("listFiles") && id !== undefined;
  const asked = { blobId: id ?? "", limit: MAX_FILES };
  const present = useApiQuery("listFiles", asked, { every: 30, enabled });
  const trashed = useApiQuery("listFiles", { ...asked, trashed: true }, { every: 30, enabled });
  const isKnown = id !== undefined && present.data !== undefined && trashed.data !== undefined;
  const files = isKnown ? [...present.data.items, ...trashed.data.items] : undefined;
  const current = files?.find((file) => isStoredIn(file, id));
  // No file has the blob as its current version, so search an older file's history.
  const former = current ? undefined : files?.[0]?.id;
  const mayLookBack = useCanCall("listVersions") && former !== undefined;
  const versions = useApiQuery("listVersions", { id: former ?? "" }, { enabled: mayLookBack });
  return {
    files,
    hasMore: Boolean(present.data?.next || trashed.data?.next),
    version:
      current ?? (former ? versions.data?.items.find((it) => isStoredIn(it, id)) : undefined),
  };
}

/** Length of the prefix that a quilt's ID shares with its patch IDs. The next character mixes in bits of the patch. */
const QUILT_PREFIX_LENGTH = 42;

/** Returns whether a version is stored as this blob, or as a patch of it if the blob is a quilt. */
export function isStoredIn({ blobId }: Pick<Version, "blobId">, id: string | undefined): boolean {
  if (!blobId || id === undefined) return false;
  return (
    blobId === id ||
    (blobId.length > id.length && blobId.startsWith(id.slice(0, QUILT_PREFIX_LENGTH)))
  );
}
