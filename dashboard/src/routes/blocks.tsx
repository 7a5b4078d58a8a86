import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { Blocks } from "@/pages/blocks/page";

export const Route = createFileRoute("/blocks")({
  validateSearch: stringParams("id"),
  component: Blocks,
});
