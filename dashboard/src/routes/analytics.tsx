import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { AnalyticsPage } from "@/pages/analytics/page";

export const Route = createFileRoute("/analytics")({
  validateSearch: stringParams(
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
