import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { PurgesPage } from "@/pages/purges/page";

export const Route = createFileRoute("/purges")({
  validateSearch: stringParamsValidator("id"),
  component: PurgesPage,
});
