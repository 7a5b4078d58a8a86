/** Resolves the ID of a blob, file or vault to a name or a site URL. */

import { useQuery } from "@tanstack/react-query";
import { ApiError, type Client } from "@wcdn/client";
import { callApi } from "@/api/calls";
import { canCall, useSession } from "@/api/session";
import { fileLabel } from "@/format/files";
import { plural, selectTranslation } from "@/format/words";
import { LookupBudget } from "./lookup-budget";

// Not in words.ts, because other pages would then load all of the Explorer's text.
const words = selectTranslation({
  en: {
    shared: (name: string) => `${name} and other files`,
    more: (name: string, count: number) => `${name} ${plural(count, "and 1 more", "and # more")}`,
  },
});

/** Rows that scroll past faster than this cause no requests. */
const LOOKUP_DELAY_MS = 200;
const NAME_TTL_MS = 300_000;
const BLOB_ID_LENGTH = 43;

/** One budget per sign-in. */
const budgets = new WeakMap<Client, LookupBudget>();

/**
 * Returns the name, or undefined while it loads, if there is none, or if the key may not read it. If the ID is the
 * first of a list, `others` is the number of remaining IDs.
 *
 * Avoids `useApiQuery`, which would refetch every name whenever a file is stored.
 */
export function useResourceName(id = "", others = 0): string | undefined {
  const keyId = useSession(({ key }) => key?.id);
  const operation = lookupOperation(id);
  const { data } = useQuery({
    queryKey: ["resourceName", keyId, id],
    queryFn: ({ signal }) => fetchNameWithinBudget(id, signal),
    enabled: operation !== undefined && canCall(operation),
    staleTime: NAME_TTL_MS,
  });
  if (!data) return undefined;
  return data.isShared ? words.shared(data.name) : withOthers(data.name, others);
}

/** Appends the number of other items, if there are any: "a.txt and 2 more". */
export function withOthers(name: string, others = 0): string {
  return others > 0 ? words.more(name, others) : name;
}

function lookupOperation(id: string) {
  if (id.length >= BLOB_ID_LENGTH) return "listFiles";
  if (id.startsWith("vlt_")) return "getVault";
  return id.startsWith("fil_") ? "getFile" : undefined;
}

/** Waits for the budget. The signal aborts the wait once no component shows the name. */
async function fetchNameWithinBudget(id: string, signal: AbortSignal) {
  const { client, key } = useSession.getState();
  const budget = budgets.get(client) ?? new LookupBudget(key?.perMinute);
  budgets.set(client, budget);
  do {
    await new Promise((resolve) => setTimeout(resolve, LOOKUP_DELAY_MS));
    signal.throwIfAborted();
  } while (!budget.tryAcquire());
  try {
    return await fetchName(id, signal);
  } catch (error) {
    const status = error instanceof ApiError ? error.status : undefined;
    if (status === 403 || status === 404) return null;
    if (status === 429) budget.pause();
    throw error;
  }
}

async function fetchName(id: string, signal: AbortSignal) {
  const operation = lookupOperation(id);
  if (operation === "getVault") {
    const { hostedSite, name } = await callApi("getVault", { id }, signal);
    return { name: hostedSite || name, isShared: false };
  }
  const files =
    operation === "getFile"
      ? [await callApi("getFile", { id }, signal)]
      : (await callApi("listFiles", { blobId: id, limit: 2 }, signal)).items;
  const [first] = files;
  return first ? { name: fileLabel(first), isShared: files.length > 1 } : null;
}
