import { createFileRoute } from "@tanstack/react-router";
import { stringParamsValidator } from "@/format/search";
import { TeamPage } from "@/pages/team/page";

export const Route = createFileRoute("/team")({
  validateSearch: stringParamsValidator("person"),
  component: TeamPage,
});
