/** Calls of the control plane as TanStack queries: `useCall("getBlob", { id })`. */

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
  OPERATIONS,
  type Operations,
  type Page,
  type Taken,
  type Unreachable,
} from "@wcdn/client";
import { useMemo } from "react";
import { toast } from "@/ui/toast";
import { useLive } from "./live";
import { outdate } from "./queries";
import { may, type Operation, useSession } from "./session";

export type Takes<Name extends Operation> = Operations[Name]["takes"];
export type Gives<Name extends Operation> = Operations[Name]["gives"];

/** Why there is no answer: `ApiError` has the code and the id of the request. */
export type Problem = ApiError | Unreachable;

interface Reading {
  /** Seconds after which it is asked again, unless updates are paused; never if left out. */
  every?: number;
  /** Whether to ask at all, such as once an id is known. */
  enabled?: boolean;
}

/** Operations whose answers hold items and the cursor of the next ones. */
export type Listing = {
  [Name in Operation]: Gives<Name> extends Page<unknown>
    ? "cursor" extends keyof Takes<Name>
      ? Name
      : never
    : never;
}[Operation];

export type ItemOf<Name extends Operation> = Gives<Name> extends Page<infer Item> ? Item : never;

/** What a call answers, kept up to date. Name what it takes as the client does. */
export function useCall<Name extends Operation>(
  name: Name,
  takes?: Takes<Name>,
  { every, enabled = true }: Reading = {},
): UseQueryResult<Gives<Name>, Problem> {
  const isLive = useLive((live) => live.state !== "paused");
  return useQuery<Gives<Name>, Problem>({
    queryKey: [name, takes ?? {}],
    queryFn: ({ signal }) => request(name, takes, signal),
    enabled,
    refetchInterval: every && isLive ? every * 1_000 : false,
    placeholderData: keepPreviousData,
  });
}

/** All pages of a list as one, of which the next is fetched by `fetchNextPage`. */
export function useList<Name extends Listing>(
  name: Name,
  takes?: Omit<Takes<Name>, "cursor">,
  { every, enabled = true }: Reading = {},
) {
  const isLive = useLive((live) => live.state !== "paused");
  const query = useInfiniteQuery({
    queryKey: [name, takes ?? {}, "pages"],
    queryFn: ({ pageParam, signal }) => {
      const page = { ...takes, ...(pageParam && { cursor: pageParam }) } as Takes<Name>;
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
  return { ...query, error: query.error as Problem | null, items };
}

interface Changing<Name extends Operation> {
  /** Calls whose answers are no longer true afterwards. */
  outdates?: Operation[];
  /** What to say when it is done. */
  done?: (gives: Gives<Name>, takes: Takes<Name>) => string;
  /** What to say when it is not; the toast adds why. */
  failed?: string;
}

/** A call that changes something: `const pin = useChange("pin", …)`, then `pin.mutate({ id })`. */
export function useChange<Name extends Operation>(
  name: Name,
  { outdates = [], done, failed }: Changing<Name> = {},
): UseMutationResult<Gives<Name>, Problem, Takes<Name>> {
  return useMutation<Gives<Name>, Problem, Takes<Name>>({
    mutationFn: (takes) => request(name, takes),
    onSuccess: (gives, takes) => {
      if (done) toast.done(done(gives, takes));
    },
    onError: (error) => {
      if (failed) toast.failed(failed, error);
    },
    onSettled: () => outdate(outdates),
  });
}

/** Asks, unless the key may not: that is known without asking. */
export async function request<Name extends Operation>(
  name: Name,
  takes?: Takes<Name>,
  signal?: AbortSignal,
): Promise<Gives<Name>> {
  if (!may(name)) {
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
  // What can be left out for this call can be so in `takes`; a type variable cannot tell.
  const answer = await client.call(name, ...([takes, { signal }] as unknown as Taken<Name>));
  if (name === "listVaults") {
    // Vault pickers read one page, and its size limit must not hide vaults from them.
    const { items, next } = answer as Page<unknown>;
    const limit = ((takes as Takes<"listVaults"> | undefined)?.limit ?? 0) - items.length;
    if (limit <= 0 || !next) return answer;
    const rest = await request("listVaults", { ...takes, cursor: next, limit }, signal);
    return { ...rest, items: [...items, ...rest.items] } as Gives<Name>;
  }
  if (name !== "listFiles") return answer;
  // A search reads a limited number of files per request, so an empty page need not be the last.
  const { items, folders, next } = answer as Page<unknown>;
  if (items.length > 0 || folders?.length || !next) return answer;
  return request(name, { ...takes, cursor: next } as Takes<Name>, signal);
}
