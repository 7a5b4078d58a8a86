import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { AlertsPage } from "@/pages/alerts/page";

export const Route = createFileRoute("/alerts")({
  validateSearch: stringParamsValidator("id"),
  component: AlertsPage,
});
