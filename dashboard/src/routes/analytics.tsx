import { createFileRoute, redirect } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { AnalyticsPage } from "@/pages/analytics/page";

const validateSearch = stringParamsValidator(
  "node",
  "vault",
  "content",
  "key",
  "measure",
  "top",
  "by",
  "month",
  "owner",
);

export const Route = createFileRoute("/analytics")({
  validateSearch,
  // Keeps saved links to the monthly usage table working.
  beforeLoad: ({ search: { month, owner } }): void => {
    if (month || owner) throw redirect({ to: "/usage", search: { month, owner }, replace: true });
  },
  component: AnalyticsPage,
});
