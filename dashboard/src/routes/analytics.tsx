import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { Analytics } from "@/pages/analytics/page";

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
  component: Analytics,
});
