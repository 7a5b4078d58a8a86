import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { UsagePage } from "@/pages/usage/page";

export const Route = createFileRoute("/usage")({
  validateSearch: stringParamsValidator("month", "owner"),
  component: UsagePage,
});
