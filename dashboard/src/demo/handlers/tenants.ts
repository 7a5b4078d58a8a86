/** Mock tenants, in every state. One has a malicious name. */

import type { TenantDetails } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { DAY } from "../fixtures";
import { createMockState } from "../mock-state";
import { isoTimeAgo } from "../scenario";

const mockTenant = (name: string, overrides: Partial<TenantDetails> = {}): TenantDetails => ({
  name,
  state: "active",
  sites: 0,
  vaults: 0,
  files: 0,
  bytes: 0,
  createdAt: isoTimeAgo(90 * DAY),
  createdBy: "ops-oncall",
  keys: [],
  people: [],
  trustRules: [],
  ...overrides,
});

const store = createMockState(() => [
  mockTenant("acme", {
    keys: ["docs-bot"],
    people: ["ann@example.com (acme-developer)"],
    trustRules: ["blog"],
  }),
  mockTenant("media", { state: "ambiguous", vaults: 5, files: 64_966, bytes: 2.9e11 }),
  mockTenant(`O'Hara & <i>Sons</i> \u202e.dtl`),
  mockTenant("ops", { state: "api_key", vaults: 1, files: 214, bytes: 4.1e11 }),
]);

function findTenant(name: string): TenantDetails {
  const found = store.value.find((tenant) => tenant.name === name);
  if (!found) throw new MockApiError(404, "TENANT_UNKNOWN", `tenant "${name}" not found`);
  return found;
}

export const handlers: MockHandlers = {
  listTenants: () => ({ items: store.value }),
  getTenant: ({ id }) => findTenant(id),
  createTenant: ({ body: { name, adopt } }) => {
    const existing = store.value.find((tenant) => tenant.name === name);
    if (existing && (existing.state === "active" || !adopt))
      throw new MockApiError(409, "TENANT_EXISTS", `the tenant "${name}" already exists`);
    if (existing) existing.state = "active";
    else store.value.push(mockTenant(name, { createdAt: new Date().toISOString() }));
    return findTenant(name);
  },
  deleteTenant: ({ id }) => {
    const { vaults, keys } = findTenant(id);
    if (vaults + keys.length > 0)
      throw new MockApiError(409, "TENANT_IN_USE", `the tenant "${id}" is in use`);
    store.value = store.value.filter(({ name }) => name !== id);
    return undefined;
  },
};
