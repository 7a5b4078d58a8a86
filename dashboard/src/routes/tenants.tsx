import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { TenantsPage } from "@/pages/tenants/page";

export const Route = createFileRoute("/tenants")({
  validateSearch: stringParamsValidator("name"),
  component: TenantsPage,
});
