import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { OriginsPage } from "@/pages/origins/page";

export const Route = createFileRoute("/origins")({
  validateSearch: stringParams("name", "kind"),
  component: OriginsPage,
});
