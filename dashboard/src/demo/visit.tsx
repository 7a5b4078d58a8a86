/** Opens a page as a browser does, for tests: `await visit("/nodes", { listNodes: () => … })`. */

import { QueryClientProvider } from "@tanstack/react-query";
import { createMemoryHistory, createRouter, RouterProvider } from "@tanstack/react-router";
import { render, screen } from "@testing-library/react";
import { useLive } from "@/api/live";
import { queries } from "@/api/queries";
import { callInstead, signIn } from "@/api/session";
import { routeTree } from "@/routeTree.gen";
import { type Answers, controlPlane } from "./control-plane";
import { forget } from "./memory";

// What browsers load once it is wanted is there from the start: no test waits for a busy machine to read files.
import "@/shell/key-sheet";
import "@/shell/menu-sheet";
import "@/shell/palette";
import "@/ui/chart/plot";
import "@/ui/picker/choices";
import "@/ui/toast/shown";

/** Answers that are not given are those of the demo. It is there once the page has a heading. */
export async function visit(path: string, answers: Answers = {}) {
  forget();
  queries.clear();
  useLive.setState(useLive.getInitialState());
  callInstead(controlPlane(answers));
  await signIn("wcdn_demo");
  const router = createRouter({
    routeTree,
    history: createMemoryHistory({ initialEntries: [path] }),
  });
  const page = render(
    <QueryClientProvider client={queries}>
      <RouterProvider router={router} />
    </QueryClientProvider>,
  );
  // A dialog that opens on load hides the rest of the page from the accessibility tree.
  await screen.findByRole("heading", { level: 1, hidden: true });
  return { ...page, router };
}

/** The text of the status line below the page's heading. */
export function statusLine(): string {
  return document.getElementById("page-status")?.textContent ?? "";
}
