import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { Explorer } from "@/pages/explorer/page";

export const Route = createFileRoute("/explorer")({
  validateSearch: stringParams("id"),
  component: Explorer,
});
