import { createFileRoute } from "@tanstack/react-router";
import { parseAuditSearch } from "@/pages/audit/filter";
import { AuditPage } from "@/pages/audit/page";

export const Route = createFileRoute("/audit")({
  validateSearch: parseAuditSearch,
  component: AuditPage,
});
