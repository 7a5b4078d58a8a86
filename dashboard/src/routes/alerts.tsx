import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { AlertsPage } from "@/pages/alerts/page";

export const Route = createFileRoute("/alerts")({
  validateSearch: stringParams("id"),
  component: AlertsPage,
});
