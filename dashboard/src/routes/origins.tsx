import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { Origins } from "@/pages/origins/page";

export const Route = createFileRoute("/origins")({
  validateSearch: stringParams("name", "kind"),
  component: Origins,
});
