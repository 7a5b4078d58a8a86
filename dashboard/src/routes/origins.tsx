import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { OriginsPage } from "@/pages/origins/page";

export const Route = createFileRoute("/origins")({
  validateSearch: stringParamsValidator("name", "kind"),
  component: OriginsPage,
});
