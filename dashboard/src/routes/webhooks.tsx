import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { WebhooksPage } from "@/pages/webhooks/page";

export const Route = createFileRoute("/webhooks")({
  validateSearch: stringParamsValidator("id", "delivery"),
  component: WebhooksPage,
});
