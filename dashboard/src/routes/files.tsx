import { createFileRoute } from "@tanstack/react-router";
import { texts } from "@/format/search";
import { FilesPage } from "@/pages/files/page";

export const Route = createFileRoute("/files")({
  validateSearch: texts("vault", "prefix", "q", "tag", "trashed", "flat", "id"),
  component: function Files() {
    return <FilesPage {...Route.useSearch()} />;
  },
});
