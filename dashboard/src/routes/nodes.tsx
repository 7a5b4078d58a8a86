import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { Nodes } from "@/pages/nodes/page";

export const Route = createFileRoute("/nodes")({
  validateSearch: stringParams("node"),
  component: Nodes,
});
