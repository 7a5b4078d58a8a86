import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { PinsPage } from "@/pages/pins/page";

export const Route = createFileRoute("/pins")({
  validateSearch: stringParams("id"),
  component: PinsPage,
});
