import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { NodesPage } from "@/pages/nodes/page";

export const Route = createFileRoute("/nodes")({
  validateSearch: stringParamsValidator("node"),
  component: NodesPage,
});
