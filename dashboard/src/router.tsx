/** The router, with routes generated from the files in `routes/`. */

import { createRouter } from "@tanstack/react-router";
import { CircleX } from "lucide-react";
import { parseSearch, stringifySearch } from "@/format/search";
import { words } from "@/shell/words";
import { Panel } from "@/ui/panel";
import { EmptyState } from "@/ui/state-view";
import { routeTree } from "./routeTree.gen";

export const router = createRouter({
  routeTree,
  parseSearch,
  stringifySearch,
  defaultPreload: "intent",
  scrollRestoration: true,
  defaultErrorComponent: ({ error }) => (
    <Panel>
      <EmptyState icon={CircleX} tone="bad" title={words.renderFailed}>
        <code>{error instanceof Error ? error.message : String(error)}</code>
      </EmptyState>
    </Panel>
  ),
});

declare module "@tanstack/react-router" {
  interface Register {
    router: typeof router;
  }
}
