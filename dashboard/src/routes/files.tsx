import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { FilesPage } from "@/pages/files/page";

export const Route = createFileRoute("/files")({
  validateSearch: stringParamsValidator(
    "vault",
    "prefix",
    "q",
    "tag",
    "expires",
    "trashed",
    "flat",
    "id",
  ),
  component: function Files() {
    return <FilesPage {...Route.useSearch()} />;
  },
});
