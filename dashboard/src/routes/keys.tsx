import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { KeysPage } from "@/pages/keys/page";

export const Route = createFileRoute("/keys")({
  validateSearch: stringParams("id", "ended"),
  component: KeysPage,
});
