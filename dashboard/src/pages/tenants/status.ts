/** Status line of the Tenants page. */

import type { Tenant, TenantLimits } from "@wcdn/client";
import type { PageStatus } from "@/ui/page-header";
import { words } from "./words";

const { statusText } = words;

export const isAmbiguous = ({ state }: Tenant) => state === "ambiguous";

/** Returns the limits of a tenant itself, as opposed to those of its sites and vaults. */
export function findTenantLimits(limits: readonly TenantLimits[] | undefined, tenant: string) {
  return limits?.find(({ kind, name }) => kind === "owner" && name === tenant);
}

export function isSuspended({ name }: Tenant, limits: readonly TenantLimits[] | undefined) {
  return Boolean(findTenantLimits(limits, name)?.suspendedAt);
}

export function tenantsStatus(
  items: readonly Tenant[],
  limits: readonly TenantLimits[] | undefined,
): PageStatus {
  const tenants = items.filter(({ state }) => state !== "api_key");
  if (tenants.length === 0) return { tone: "ok", summary: words.none };
  const suspended = tenants.filter((tenant) => isSuspended(tenant, limits)).length;
  const ambiguous = tenants.filter(isAmbiguous).length;
  const parts = [statusText.count(tenants.length)];
  if (suspended > 0) parts.push(statusText.suspended(suspended));
  if (ambiguous === 0) return { tone: "ok", summary: parts.join(", ") };
  parts.push(statusText.ambiguous(ambiguous));
  return { tone: "warn", summary: parts.join(", "), detail: statusText.ambiguousDetail };
}
