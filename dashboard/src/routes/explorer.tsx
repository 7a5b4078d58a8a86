import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { ExplorerPage } from "@/pages/explorer/page";

export const Route = createFileRoute("/explorer")({
  validateSearch: stringParamsValidator("id"),
  component: ExplorerPage,
});
