/** Starts the dashboard. */

import "./style.css";
import { QueryClientProvider } from "@tanstack/react-query";
import { RouterProvider } from "@tanstack/react-router";
import { StrictMode, startTransition } from "react";
import { createRoot } from "react-dom/client";
import { queries } from "./api/queries";
import { shareSession } from "./api/tabs";
import { router } from "./router";
import { loadAhead } from "./ui/ahead";

// The demo has no control plane: it answers itself. What is built for use has none of it.
if (import.meta.env.MODE === "demo") {
  const { begin } = await import("./demo/begin");
  await begin();
}

shareSession();

const root = document.getElementById("root");
if (!root) throw new Error("index.html has no #root");
const page = (
  <StrictMode>
    <QueryClientProvider client={queries}>
      <RouterProvider router={router} />
    </QueryClientProvider>
  </StrictMode>
);
// Made piece by piece, so that the browser does not stand still meanwhile.
startTransition(() => createRoot(root).render(page));

/** By then a phone has shown the page, in milliseconds. */
const SHOWN = 4_000;
setTimeout(loadAhead, SHOWN);
