import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { UploadsPage } from "@/pages/uploads/page";

export const Route = createFileRoute("/uploads")({
  validateSearch: stringParamsValidator("vault"),
  component: function Uploads() {
    return <UploadsPage vault={Route.useSearch().vault} />;
  },
});
