import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { SitesPage } from "@/pages/sites/page";

export const Route = createFileRoute("/sites")({
  validateSearch: stringParamsValidator("site", "tab", "measure", "top", "by", "walrusSite"),
  component: SitesPage,
});
