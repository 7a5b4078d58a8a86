import { createFileRoute } from "@tanstack/react-router";
import { parseAuditSearch } from "@/pages/audit/filter";
import { Audit } from "@/pages/audit/page";

export const Route = createFileRoute("/audit")({
  validateSearch: parseAuditSearch,
  component: Audit,
});
