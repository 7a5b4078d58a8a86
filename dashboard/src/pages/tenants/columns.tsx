/** Columns of the table of tenants. */

import type { Tenant, TenantLimits } from "@wcdn/client";
import { formatInteger } from "@/format/numbers";
import { Badge, Tag } from "@/ui/badge";
import type { Column } from "@/ui/data-table";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize } from "@/ui/value";
import { isAmbiguous, isSuspended } from "./status";
import { words } from "./words";

type Limits = readonly TenantLimits[] | undefined;

const countColumn = (id: "sites" | "vaults" | "files", hidePriority: 3 | 4): Column<Tenant> => ({
  id,
  header: words[id],
  isNumeric: true,
  hidePriority,
  sortKey: (tenant) => tenant[id],
  cell: (tenant) => formatInteger(tenant[id]),
});

export const tenantColumns = (limits: Limits): readonly Column<Tenant>[] => [
  {
    id: "name",
    header: words.name,
    width: "35%",
    sortKey: ({ name }) => name,
    cell: ({ name }) => <UntrustedText truncate="lines" text={name} className="font-medium" />,
  },
  {
    id: "state",
    header: words.state,
    cell: (tenant) => <TenantState tenant={tenant} limits={limits} />,
  },
  countColumn("sites", 3),
  countColumn("vaults", 3),
  countColumn("files", 4),
  {
    id: "size",
    header: words.size,
    isNumeric: true,
    hidePriority: 2,
    sortKey: ({ bytes }) => bytes,
    cell: ({ bytes }) => <FormattedByteSize value={bytes} />,
  },
];

export function TenantState({ tenant, limits }: { tenant: Tenant; limits: Limits }) {
  const label = words.states[tenant.state] ?? tenant.state;
  if (isSuspended(tenant, limits)) return <Badge tone="bad">{words.suspended}</Badge>;
  if (isAmbiguous(tenant)) return <Badge tone="warn">{label}</Badge>;
  return tenant.state === "active" ? <Badge>{label}</Badge> : <Tag>{label}</Tag>;
}
