import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { WebhooksPage } from "@/pages/webhooks/page";

export const Route = createFileRoute("/webhooks")({
  validateSearch: stringParams("id", "delivery"),
  component: WebhooksPage,
});
