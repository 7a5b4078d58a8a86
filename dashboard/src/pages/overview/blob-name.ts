/** Resolves a blob ID to the name of a file with that content. */

import { useQuery } from "@tanstack/react-query";
import type { File, Page } from "@wcdn/client";
import { callApi, type RequestError } from "@/api/calls";
import { useCanCall } from "@/api/session";

/**
 * Returns the file name, or undefined if there is no such file or the key may not read it.
 *
 * Avoids `useApiQuery`, which would refetch every name whenever a file is stored. Names rarely change.
 */
export function useBlobName(id: string | undefined): string | undefined {
  const canList = useCanCall("listFiles");
  const { data } = useQuery<Page<File>, RequestError>({
    queryKey: ["names of blobs", id],
    queryFn: ({ signal }) => callApi("listFiles", { blobId: id ?? "", limit: 1 }, signal),
    enabled: id !== undefined && canList,
    staleTime: Number.POSITIVE_INFINITY,
  });
  return data?.items[0]?.name;
}
