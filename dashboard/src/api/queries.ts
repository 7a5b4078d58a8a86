/** The query cache and its invalidation. */

import { MutationCache, notifyManager, QueryCache, QueryClient } from "@tanstack/react-query";
import { Unreachable } from "@wcdn/client";
import { isSessionEnded, type Operation, signOutIfRejected, useSession } from "./session";

// By default, a timer reports a mutation's start, and a second click can arrive before its button is disabled.
notifyManager.setScheduler(queueMicrotask);

export const queryClient = new QueryClient({
  queryCache: new QueryCache({ onError: (error) => void signOutIfRejected(error) }),
  mutationCache: new MutationCache({
    onError: (error) => {
      if (isSessionEnded(error)) signOutIfRejected(error);
    },
  }),
  defaultOptions: {
    queries: {
      staleTime: 5_000,
      retry: (count, error) => error instanceof Unreachable && count < 2,
      refetchOnWindowFocus: false,
    },
    // Fail while offline. A paused mutation would lock its dialog, and then run unattended.
    mutations: { networkMode: "always" },
  },
});

// Responses depend on the key, so a tenant must not see those cached for the previous sign-in.
useSession.subscribe(({ key }, previous) => {
  if (key?.id !== previous.key?.id) queryClient.clear();
});

/** Invalidates the cached responses of these operations, and refetches those on screen. */
export async function invalidateOperations(names: Iterable<Operation>): Promise<void> {
  const refetches = [...names].map((name) => queryClient.invalidateQueries({ queryKey: [name] }));
  await Promise.all(refetches);
}
