/** TanStack Query hooks for control plane API calls: `useApiQuery("getBlob", { id })`. */

import {
  keepPreviousData,
  type UseMutationResult,
  type UseQueryResult,
  useInfiniteQuery,
  useMutation,
  useQuery,
} from "@tanstack/react-query";
import {
  ApiError,
  type CallArgs,
  OPERATIONS,
  type Operations,
  type Page,
  type Unreachable,
} from "@wcdn/client";
import { useMemo } from "react";
import { toast } from "@/ui/toast";
import { useLive } from "./live";
import { invalidate } from "./queries";
import { canCall, type Operation, useSession } from "./session";

export type ParamsOf<Name extends Operation> = Operations[Name]["takes"];
export type ResponseOf<Name extends Operation> = Operations[Name]["gives"];

/** Error of a failed API call. `ApiError` carries the error code and the request ID. */
export type RequestError = ApiError | Unreachable;

interface QueryOptions {
  /** Polling interval in seconds, suspended while updates are paused. No polling if omitted. */
  every?: number;
  /** Whether to send the request, for example only once an ID is known. */
  enabled?: boolean;
}

/** Operations that return a page of items and a cursor for the next page. */
export type ListOperation = {
  [Name in Operation]: ResponseOf<Name> extends Page<unknown>
    ? "cursor" extends keyof ParamsOf<Name>
      ? Name
      : never
    : never;
}[Operation];

export type ItemOf<Name extends Operation> =
  ResponseOf<Name> extends Page<infer Item> ? Item : never;

/** Fetches an operation's response and keeps it up to date. Parameters are named as in the API client. */
export function useApiQuery<Name extends Operation>(
  name: Name,
  takes?: ParamsOf<Name>,
  { every, enabled = true }: QueryOptions = {},
): UseQueryResult<ResponseOf<Name>, RequestError> {
  const isLive = useLive((live) => live.state !== "paused");
  return useQuery<ResponseOf<Name>, RequestError>({
    queryKey: [name, takes ?? {}],
    queryFn: ({ signal }) => request(name, takes, signal),
    enabled,
    refetchInterval: every && isLive ? every * 1_000 : false,
    placeholderData: keepPreviousData,
  });
}

/** Fetches a paginated list and merges the loaded pages. `fetchNextPage` loads the next one. */
export function useApiList<Name extends ListOperation>(
  name: Name,
  takes?: Omit<ParamsOf<Name>, "cursor">,
  { every, enabled = true }: QueryOptions = {},
) {
  const isLive = useLive((live) => live.state !== "paused");
  const query = useInfiniteQuery({
    queryKey: [name, takes ?? {}, "pages"],
    queryFn: ({ pageParam, signal }) => {
      const page = { ...takes, ...(pageParam && { cursor: pageParam }) } as ParamsOf<Name>;
      return request(name, page, signal) as Promise<Page<ItemOf<Name>>>;
    },
    initialPageParam: "",
    getNextPageParam: ({ next }) => next,
    enabled,
    refetchInterval: every && isLive ? every * 1_000 : false,
    placeholderData: keepPreviousData,
  });
  const pages = query.data?.pages;
  const items = useMemo(() => pages?.flatMap((page) => page.items), [pages]);
  return { ...query, error: query.error as RequestError | null, items };
}

interface MutationOptions<Name extends Operation> {
  /** Operations whose cached responses the mutation invalidates. */
  outdates?: Operation[];
  /** Builds the success toast's message. */
  done?: (gives: ResponseOf<Name>, takes: ParamsOf<Name>) => string;
  /** Message of the error toast, which appends the cause. */
  failed?: string;
}

/** Returns a mutation for an operation: `const pin = useApiMutation("pin", …)`, then `pin.mutate({ id })`. */
export function useApiMutation<Name extends Operation>(
  name: Name,
  { outdates = [], done, failed }: MutationOptions<Name> = {},
): UseMutationResult<ResponseOf<Name>, RequestError, ParamsOf<Name>> {
  return useMutation<ResponseOf<Name>, RequestError, ParamsOf<Name>>({
    mutationFn: (takes) => request(name, takes),
    onSuccess: (gives, takes) => {
      if (done) toast.done(done(gives, takes));
    },
    onError: (error) => {
      if (failed) toast.failed(failed, error);
    },
    onSettled: () => invalidate(outdates),
  });
}

/** Calls the API. Throws a 403 error without sending the request if the key lacks the scope. */
export async function request<Name extends Operation>(
  name: Name,
  takes?: ParamsOf<Name>,
  signal?: AbortSignal,
): Promise<ResponseOf<Name>> {
  if (!canCall(name)) {
    const scopes = OPERATIONS[name][2].join(" or ");
    throw new ApiError(
      "SCOPE_MISSING",
      403,
      `the API key does not have the required scope: ${scopes}`,
      "",
      [],
      undefined,
    );
  }
  const { client } = useSession.getState();
  // `takes` is optional only for some operations, which TypeScript cannot infer from a type parameter.
  const answer = await client.call(name, ...([takes, { signal }] as unknown as CallArgs<Name>));
  if (name === "listVaults") {
    // Vault pickers read one page, and its size limit must not hide vaults from them.
    const { items, next } = answer as Page<unknown>;
    const limit = ((takes as ParamsOf<"listVaults"> | undefined)?.limit ?? 0) - items.length;
    if (limit <= 0 || !next) return answer;
    const rest = await request("listVaults", { ...takes, cursor: next, limit }, signal);
    return { ...rest, items: [...items, ...rest.items] } as ResponseOf<Name>;
  }
  if (name !== "listFiles") return answer;
  // A search reads a limited number of files per request, so an empty page need not be the last.
  const { items, folders, next } = answer as Page<unknown>;
  if (items.length > 0 || folders?.length || !next) return answer;
  return request(name, { ...takes, cursor: next } as ParamsOf<Name>, signal);
}
