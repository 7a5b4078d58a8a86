import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { ExplorerPage } from "@/pages/explorer/page";

export const Route = createFileRoute("/explorer")({
  validateSearch: stringParams("id"),
  component: ExplorerPage,
});
