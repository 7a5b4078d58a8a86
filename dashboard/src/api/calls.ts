/** TanStack Query hooks for control plane API calls: `useApiQuery("getBlob", { id })`. */

import {
  keepPreviousData,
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
import { useLiveStatus } from "./live";
import { rejectionCode } from "./permissions";
import { invalidateOperations } from "./queries";
import { type Operation, useSession } from "./session";

export type ParamsOf<Name extends Operation> = Operations[Name]["takes"];
export type ResponseOf<Name extends Operation> = Operations[Name]["gives"];

/** Error of a failed API call. `ApiError` carries the error code and the request ID. */
export type RequestError = ApiError | Unreachable;

interface QueryOptions {
  /** Polling interval in seconds, suspended while updates are paused. No polling if omitted. */
  pollSeconds?: number;
  /** Whether to send the request, for example only once an ID is known. */
  enabled?: boolean;
}

interface SingleQueryOptions extends QueryOptions {
  /** Whether `data` holds the response for the previous parameters while the new one loads. Defaults to true. */
  keepPrevious?: boolean;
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
  params?: ParamsOf<Name>,
  { pollSeconds, enabled = true, keepPrevious = true }: SingleQueryOptions = {},
): UseQueryResult<ResponseOf<Name>, RequestError> {
  const isLive = useLiveStatus((live) => live.state !== "paused");
  return useQuery<ResponseOf<Name>, RequestError>({
    queryKey: [name, params ?? {}],
    queryFn: ({ signal }) => callApi(name, params, signal),
    enabled,
    refetchInterval: pollSeconds && isLive ? pollSeconds * 1_000 : false,
    placeholderData: keepPrevious ? keepPreviousData : undefined,
  });
}

/** Fetches a paginated list and merges the loaded pages. `fetchNextPage` loads the next one. */
export function useApiList<Name extends ListOperation>(
  name: Name,
  params?: Omit<ParamsOf<Name>, "cursor">,
  { pollSeconds, enabled = true }: QueryOptions = {},
) {
  const isLive = useLiveStatus((live) => live.state !== "paused");
  const query = useInfiniteQuery({
    queryKey: [name, params ?? {}, "pages"],
    queryFn: ({ pageParam, signal }) => {
      const page = { ...params, ...(pageParam && { cursor: pageParam }) } as ParamsOf<Name>;
      return callApi(name, page, signal) as Promise<Page<ItemOf<Name>>>;
    },
    initialPageParam: "",
    getNextPageParam: ({ next }) => next,
    enabled,
    refetchInterval: pollSeconds && isLive ? pollSeconds * 1_000 : false,
    placeholderData: keepPreviousData,
  });
  const pages = query.data?.pages;
  const items = useMemo(() => pages?.flatMap((page) => page.items), [pages]);
  return { ...query, error: query.error as RequestError | null, items };
}

interface MutationOptions<Name extends Operation> {
  /** Operations whose cached responses the mutation invalidates. */
  invalidates?: readonly Operation[];
  /** Builds the success toast's message. */
  successMessage?: (response: ResponseOf<Name>, params: ParamsOf<Name>) => string;
  /** Message of the error toast, which appends the cause. */
  errorMessage?: string;
  /** Handles a result that must not be lost, at once. The callbacks of `mutate` wait for the invalidated queries. */
  onResult?: (response: ResponseOf<Name>) => void;
}

interface MutationCallbacks<Name extends Operation> {
  onSuccess?: ((response: ResponseOf<Name>) => void) | undefined;
  onError?: (error: RequestError) => void;
  onSettled?: () => void;
}

/** Returns a mutation for an operation: `const pin = useApiMutation("pin", …)`, then `pin.mutate({ id })`. */
export function useApiMutation<Name extends Operation>(
  name: Name,
  { invalidates = [], successMessage, errorMessage, onResult }: MutationOptions<Name> = {},
) {
  const mutation = useMutation<ResponseOf<Name>, RequestError, ParamsOf<Name>>({
    mutationFn: (params) => callApi(name, params),
    onSuccess: (response, params) => {
      onResult?.(response);
      if (successMessage) toast.success(successMessage(response, params));
    },
    onError: (error) => {
      if (errorMessage) toast.error(errorMessage, error);
    },
    onSettled: () => invalidateOperations(invalidates),
  });
  // TanStack's `mutate` drops its callbacks on unmount, which the refetch causes when it removes the caller's row or panel.
  const mutate = (params: ParamsOf<Name>, callbacks: MutationCallbacks<Name> = {}) => {
    const { onSuccess, onError = () => {}, onSettled } = callbacks;
    void mutation.mutateAsync(params).then(onSuccess, onError).finally(onSettled);
  };
  return { ...mutation, mutate };
}

/** Calls the API. Throws a 403 error without sending the request if the key may not make the call. */
export async function callApi<Name extends Operation>(
  name: Name,
  params?: ParamsOf<Name>,
  signal?: AbortSignal,
): Promise<ResponseOf<Name>> {
  const { client, credential, key } = useSession.getState();
  const code = rejectionCode(key, name);
  if (code) {
    const message =
      code === "SCOPE_MISSING"
        ? `the API key does not have the required scope: ${OPERATIONS[name][2].join(" or ")}`
        : "the API key is restricted to some tenants or vaults; use an operator's key";
    throw new ApiError(code, 403, message, "", [], undefined);
  }
  if (name === "rotateKey" && credential) {
    const rotation = params as ParamsOf<"rotateKey">;
    if (rotation.id === key?.id) return credential.rotate(rotation) as Promise<ResponseOf<Name>>;
  }
  // `params` is optional only for some operations, which TypeScript cannot infer from a type parameter.
  const response = await client.call(name, ...([params, { signal }] as unknown as CallArgs<Name>));
  if (name === "listVaults") {
    // Vault pickers read one page, and its size limit must not hide vaults from them.
    const { items, next } = response as Page<unknown>;
    const limit = ((params as ParamsOf<"listVaults"> | undefined)?.limit ?? 0) - items.length;
    if (limit <= 0 || !next) return response;
    const rest = await callApi("listVaults", { ...params, cursor: next, limit }, signal);
    return { ...rest, items: [...items, ...rest.items] } as ResponseOf<Name>;
  }
  if (name !== "listFiles") return response;
  // A search reads a limited number of files per request, so an empty page need not be the last.
  const { items, folders, next } = response as Page<unknown>;
  if (items.length > 0 || folders?.length || !next) return response;
  return callApi(name, { ...params, cursor: next } as ParamsOf<Name>, signal);
}
