import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { KeysPage } from "@/pages/keys/page";

export const Route = createFileRoute("/keys")({
  validateSearch: stringParamsValidator("id", "ended"),
  component: KeysPage,
});
