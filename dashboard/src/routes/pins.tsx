import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { PinsPage } from "@/pages/pins/page";

export const Route = createFileRoute("/pins")({
  validateSearch: stringParamsValidator("id"),
  component: PinsPage,
});
