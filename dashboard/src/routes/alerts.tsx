import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { Alerts } from "@/pages/alerts/page";

export const Route = createFileRoute("/alerts")({
  validateSearch: stringParams("id"),
  component: Alerts,
});
