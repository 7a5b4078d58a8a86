/** Test helper that renders a page as a browser would: `await visitPage("/nodes", { listNodes: () => … })`. */

import { QueryClientProvider } from "@tanstack/react-query";
import { createMemoryHistory, createRouter, RouterProvider } from "@tanstack/react-router";
import { render, screen } from "@testing-library/react";
import { useLiveStatus } from "@/api/live";
import { queryClient } from "@/api/queries";
import { setApiFetch, signIn } from "@/api/session";
import { parseSearch, stringifySearch } from "@/format/search";
import { routeTree } from "@/routeTree.gen";
import { useSecretDialogs } from "@/ui/one-time-secret/store";
import { type MockHandlers, mockControlPlane } from "./control-plane";
import { resetMockState } from "./mock-state";

// Import lazily loaded modules up front, so that tests do not wait for them on a busy host.
import "@/pages/overview/deploy";
import "@/pages/overview/events";
import "@/pages/overview/top";
import "@/shell/shortcuts-dialog";
import "@/shell/menu-sheet";
import "@/shell/palette";
import "@/ui/chart/plot";
import "@/ui/picker/choices";
import "@/ui/toast/viewport";

/** Renders a page and waits for its heading. Operations without an entry in `handlers` use the demo's. */
export async function visitPage(path: string, handlers: MockHandlers = {}) {
  resetMockState();
  queryClient.clear();
  useSecretDialogs.setState([], true);
  useLiveStatus.setState(useLiveStatus.getInitialState());
  setApiFetch(mockControlPlane(handlers));
  await signIn("wcdn_demo");
  const router = createRouter({
    routeTree,
    parseSearch,
    stringifySearch,
    history: createMemoryHistory({ initialEntries: [path] }),
  });
  const page = render(
    <QueryClientProvider client={queryClient}>
      <RouterProvider router={router} />
    </QueryClientProvider>,
  );
  // A dialog that opens on load hides the rest of the page from the accessibility tree.
  await screen.findByRole("heading", { level: 1, hidden: true });
  return { ...page, router };
}

/** The text of the status line below the page's heading. */
export function getPageStatusText(): string {
  return document.getElementById("page-status")?.textContent ?? "";
}
