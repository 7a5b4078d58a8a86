import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { FilesPage } from "@/pages/files/page";

export const Route = createFileRoute("/files")({
  validateSearch: stringParams("vault", "prefix", "q", "tag", "trashed", "flat", "id"),
  component: function Files() {
    return <FilesPage {...Route.useSearch()} />;
  },
});
