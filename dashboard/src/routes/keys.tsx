import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { Keys } from "@/pages/keys/page";

export const Route = createFileRoute("/keys")({
  validateSearch: stringParams("id", "ended"),
  component: Keys,
});
