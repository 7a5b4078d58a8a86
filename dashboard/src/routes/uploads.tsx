import { createFileRoute } from "@tanstack/react-router";
import { stringParams } from "@/format/search";
import { UploadsPage } from "@/pages/uploads/page";

export const Route = createFileRoute("/uploads")({
  validateSearch: stringParams("vault"),
  component: function Uploads() {
    return <UploadsPage vault={Route.useSearch().vault} />;
  },
});
