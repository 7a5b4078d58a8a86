import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { PurgesPage } from "@/pages/purges/page";

export const Route = createFileRoute("/purges")({
  validateSearch: stringParams("id"),
  component: PurgesPage,
});
