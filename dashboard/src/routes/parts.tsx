/** A component gallery for development. Production builds omit it. */

import { createFileRoute, notFound } from "@tanstack/react-router";
import { lazy } from "react";

export const Route = createFileRoute("/parts")({
  beforeLoad: () => {
    if (import.meta.env.MODE === "production") throw notFound();
  },
  component:
    import.meta.env.MODE === "production" ? () => null : lazy(() => import("@/demo/gallery")),
});
