/** Starts the dashboard. */

import "./style.css";
import { QueryClientProvider } from "@tanstack/react-query";
import { RouterProvider } from "@tanstack/react-router";
import { StrictMode, startTransition } from "react";
import { createRoot } from "react-dom/client";
import { queryClient } from "./api/queries";
import { shareSession } from "./api/tabs";
import { router } from "./router";
import { runPrefetches } from "./ui/prefetch";

// The demo uses a mock control plane. Production builds omit this code.
if (import.meta.env.MODE === "demo") {
  const { startDemo } = await import("./demo/start");
  await startDemo();
}

shareSession();

const rootElement = document.getElementById("root");
if (!rootElement) throw new Error("index.html has no #root");
const appElement = (
  <StrictMode>
    <QueryClientProvider client={queryClient}>
      <RouterProvider router={router} />
    </QueryClientProvider>
  </StrictMode>
);
// Render in a transition, so that the main thread stays responsive.
startTransition(() => createRoot(rootElement).render(appElement));

/** Delay before prefetching, long enough for a phone to render the page. */
const PREFETCH_DELAY_MS = 4_000;
setTimeout(runPrefetches, PREFETCH_DELAY_MS);
