import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { BlocksPage } from "@/pages/blocks/page";

export const Route = createFileRoute("/blocks")({
  validateSearch: stringParamsValidator("id"),
  component: BlocksPage,
});
