/** Mock Walrus Sites: a healthy one, and an expired one whose latest version is too large. */

import type { WalrusSite } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { createMockState } from "../mock-state";
import { isoTimeAgo, MINUTE_MS } from "../scenario";
import { mockPreloadJob } from "./explorer";
import { recordCacheChange } from "./purges";

const DAY_MS = 1_440 * MINUTE_MS;
const DOMAIN = "wal.example.com";

export const walrusSiteHost = (objectId: string) => `${BigInt(objectId).toString(36)}.${DOMAIN}`;

export const mockWalrusSite = (
  objectId: string,
  overrides: Partial<WalrusSite> = {},
): WalrusSite => ({
  objectId,
  name: "Documentation",
  url: `https://${walrusSiteHost(objectId)}/`,
  suinsNames: [],
  version: 612_345_678,
  files: 214,
  bytes: 4_800_000,
  expiresAt: isoTimeAgo(-120 * DAY_MS),
  updatedAt: isoTimeAgo(2 * DAY_MS),
  ignoredEntries: 0,
  ...overrides,
});

const sites = createMockState(() => [
  mockWalrusSite(`0x${"a1".repeat(32)}`, { suinsNames: ["docs.sui"] }),
  mockWalrusSite(`0x${"b2".repeat(32)}`, {
    name: "Pixel gallery",
    version: 598_100_412,
    files: 48_900,
    bytes: 912_000_000,
    expiresAt: isoTimeAgo(3 * DAY_MS),
    ignoredEntries: 2,
    problem: "the site has more than 50,000 files",
  }),
]);

/** Finds a site, or adds one. Every name that ends in ".sui" is registered. */
function findOrAdd(name: string): WalrusSite {
  const known = sites.value.find((it) => it.objectId === name || it.suinsNames.includes(name));
  if (known) return known;
  if (!name.endsWith(".sui")) {
    throw new MockApiError(404, "SITE_UNKNOWN", `the SuiNS name ${name} is not registered`);
  }
  const objectId = `0x${String(sites.value.length).padStart(64, "e")}`;
  const site = mockWalrusSite(objectId, { suinsNames: [name] });
  sites.value.push(site);
  return site;
}

export const handlers: MockHandlers = {
  listWalrusSites: () => ({ items: sites.value, domain: DOMAIN }),
  refreshWalrusSites: ({ body }) => ({
    sites: body?.site ? [findOrAdd(body.site)] : [],
    change: recordCacheChange("names", 1),
  }),
  preloadWalrusSite: () => mockPreloadJob(["sa-east"]),
};
