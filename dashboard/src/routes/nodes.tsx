import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { NodesPage } from "@/pages/nodes/page";

export const Route = createFileRoute("/nodes")({
  validateSearch: stringParams("node"),
  component: NodesPage,
});
