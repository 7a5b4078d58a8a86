/** Mock keep-warm settings. A vault becomes warm at once in every region that exists. */

import type { KeepWarmSetting, KeepWarmStatus, WarmRegion } from "@wcdn/client";
import { checkRevision, type MockHandlers, mockRevision } from "../control-plane";
import { createMockState } from "../mock-state";
import { REGIONS } from "../scenario";
import { mockWarmAllowance } from "./usage";

const OWNER = "acme";
const VAULT_BYTES = 3.2e9;
const ALL_REGIONS = REGIONS.map(({ name }) => name);

const store = createMockState(() => new Map<string, KeepWarmSetting>());

function mockProgress(region: string): WarmRegion {
  if (ALL_REGIONS.includes(region)) {
    return { region, warmShare: 1, warmBytes: VAULT_BYTES, cold: [] };
  }
  const message = "the region has no connected edge; check its name";
  const cold = [{ reason: "unknown_region", bytes: VAULT_BYTES, message }];
  return { region, warmShare: 0, warmBytes: 0, cold };
}

function mockStatus({ enabled, regions = [] }: KeepWarmSetting = {}): KeepWarmStatus {
  const chosen = regions.length > 0 ? regions : ALL_REGIONS;
  return {
    enabled: enabled ?? false,
    regions,
    isDefault: enabled == null,
    owner: OWNER,
    allowanceBytes: mockWarmAllowance(OWNER),
    usedBytes: enabled ? VAULT_BYTES : 0,
    progress: enabled ? chosen.map(mockProgress) : [],
    revision: mockRevision([enabled, regions]),
  };
}

export const handlers: MockHandlers = {
  getKeepWarm: ({ id }) => mockStatus(store.value.get(id)),
  setKeepWarm: ({ id, ifMatch, body }) => {
    checkRevision(ifMatch, mockStatus(store.value.get(id)).revision);
    store.value.set(id, body);
    return mockStatus(body);
  },
};
