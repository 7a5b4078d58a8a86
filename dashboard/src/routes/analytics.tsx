import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { AnalyticsPage } from "@/pages/analytics/page";

export const Route = createFileRoute("/analytics")({
  validateSearch: stringParamsValidator(
    "node",
    "vault",
    "content",
    "key",
    "measure",
    "top",
    "by",
    "month",
    "owner",
  ),
  component: AnalyticsPage,
});
