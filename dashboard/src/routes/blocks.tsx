import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { BlocksPage } from "@/pages/blocks/page";

export const Route = createFileRoute("/blocks")({
  validateSearch: stringParams("id"),
  component: BlocksPage,
});
