/** Ejects or restores one origin by updating the pool, leaving everything else unchanged. */

import { useMutation } from "@tanstack/react-query";
import { ApiError, type NewPool, type Pool } from "@wcdn/client";
import { callApi, type RequestError } from "@/api/calls";
import { invalidateOperations } from "@/api/queries";
import { revisionTag } from "@/api/snapshot";
import { toast } from "@/ui/toast";
import { words } from "./words";

export interface OriginEdit {
  name: string;
  kind: string;
  /** The reason for ejecting the origin. Omit it to restore the origin. */
  reason?: string;
}

/** Attempts per edit. Another client may change the pool between the read and the write. */
const MAX_POOL_UPDATE_ATTEMPTS = 4;

/** Returns the pool with the edit applied, or undefined if the origin is no longer in the pool. */
export function applyEditToPool(
  pool: Pool,
  { name, kind, reason }: OriginEdit,
): NewPool | undefined {
  const list = kind === "publisher" ? "publishers" : "origins";
  if (!pool[list].some((origin) => origin.name === name)) return undefined;
  const changed = pool[list].map((origin) => {
    if (origin.name !== name) return origin;
    const { reason: _, automatic: __, ...rest } = origin;
    return { ...rest, ejected: reason !== undefined, ...(reason && { reason }) };
  });
  return { origins: pool.origins, publishers: pool.publishers, [list]: changed };
}

export function useEditOrigin() {
  return useMutation<void, RequestError | Error, OriginEdit>({
    mutationFn: submitOriginEdit,
    onSuccess: (_, { name, reason }) =>
      toast.success(
        reason === undefined ? words.toasts.restored(name) : words.toasts.ejected(name),
      ),
    // The eject dialog shows its own errors.
    onError: (error, { reason }) => {
      if (reason === undefined) toast.error(words.toasts.restoreFailed, error);
    },
    onSettled: () => invalidateOperations(["getOrigins", "getOriginHealth"]),
  });
}

async function submitOriginEdit(edit: OriginEdit): Promise<void> {
  for (let attemptsLeft = MAX_POOL_UPDATE_ATTEMPTS; ; attemptsLeft -= 1) {
    const pool = await callApi("getOrigins");
    const body = applyEditToPool(pool, edit);
    if (!body) throw new Error(words.toasts.originRemoved);
    try {
      // Build the ETag from the revision, because compressing proxies alter the ETag header.
      await callApi("setOrigins", { ifMatch: revisionTag(pool.revision), body });
      return;
    } catch (error) {
      const hasChanged = error instanceof ApiError && error.status === 412;
      if (!hasChanged || attemptsLeft === 1) throw error;
    }
  }
}
