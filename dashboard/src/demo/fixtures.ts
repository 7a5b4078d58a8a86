/** Key, vault and file fixtures for mock handlers and tests. */

import type { File, Key, Session, Vault } from "@wcdn/client";
import { isoTimeAgo, MINUTE_MS, NOW, REGIONS } from "./scenario";

export const DAY = 1_440 * MINUTE_MS;

/** Builds the `getCaller` response for an operator's key. `overrides` replaces fields of the key. */
export const mockCaller = (overrides: Partial<Key> = {}) => ({
  address: "127.0.0.1",
  defaultEpochs: 26,
  epochSeconds: 14 * 86_400,
  key: {
    id: "4f8k2m9q1r",
    name: "ops-oncall",
    scopes: ["*"],
    networks: [],
    owners: [],
    vaults: [],
    memberOnly: false,
    endsIfNotRotated: false,
    uploadedBytes: 0,
    ...overrides,
  },
});

export const mockSession = (overrides: Partial<Session> = {}): Session => ({
  id: "ses_dashboard",
  kind: "dashboard",
  keyName: "ann@example.com (acme-developer)",
  personId: "per_ann",
  role: "acme-developer",
  trustRule: null,
  address: "203.0.113.7",
  createdAt: isoTimeAgo(30 * MINUTE_MS),
  expiresAt: isoTimeAgo(-450 * MINUTE_MS),
  ...overrides,
});

/** Builds the `getCaller` response for a person whose role is restricted to the tenant acme. */
export function mockPersonCaller() {
  const session = mockSession();
  const key = { name: session.keyName, scopes: ["files:write"], owners: ["acme"] };
  return { ...mockCaller(key), session };
}

export const vault = (
  name: string,
  files: number,
  bytes: number,
  overrides: Partial<Vault> = {},
): Vault => ({
  id: `vlt_${name.replace(/\W/g, "").slice(0, 12)}`,
  name,
  owner: "media",
  access: "public",
  batch: false,
  bytes,
  files,
  encrypted: false,
  epochs: 26,
  maxAge: 300,
  maxBytes: null,
  renew: true,
  site: false,
  compress: false,
  tags: [],
  createdAt: isoTimeAgo(90 * DAY),
  createdBy: "ops-oncall",
  ...overrides,
});

export const VAULTS: Vault[] = [
  vault("backups", 214, 4.1e11, { access: "private", encrypted: true, owner: "ops" }),
  vault("docs", 907, 2.4e9, { site: true, access: "public" }),
  vault("maps", 64_002, 1.9e11, { batch: true, tags: ["tiles"] }),
  vault("releases", 18, 2.61e10, { maxBytes: 2.8e10, renew: false }),
  vault("talks", 38, 7.7e10, {
    access: "key",
    serverSideEncryption: true,
    automaticEncryption: true,
  }),
  vault(`<b onclick="alert('1')">O'Neill & "Söhne"</b> \u202etxt.exe ${"x".repeat(32)}`, 1, 310),
];

/** Builds a file that every region serves. `overrides` replaces its fields. */
export function mockFile(
  index: number,
  name: string,
  size: number,
  overrides: Partial<File> = {},
): File {
  const blobId = `${String(index).padStart(4, "0")}PZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8`;
  const edges = REGIONS.map((region) => [region.name, `https://${region.name}.cdn.example.com`]);
  const urlsFor = (path: string) =>
    Object.fromEntries(edges.map(([region, edge]) => [region, `${edge}${path}`]));
  const vault = overrides.vault ?? "releases";
  return {
    id: `fil_${String(index).padStart(24, "0")}`,
    vaultId: `vlt_${vault}`,
    vault,
    name,
    tags: [],
    metadata: {},
    version: 1,
    versions: 1,
    blobId,
    status: "certified",
    problem: null,
    size,
    contentType: "application/octet-stream",
    cid: null,
    blobUrl: `${edges[0]?.[1]}/cdn/${blobId}`,
    urls: urlsFor(`/cdn/${blobId}`),
    urlsByName: urlsFor(`/cdn/n/${vault}/${encodeURI(name)}`),
    served: REGIONS.map((region) => region.name),
    endEpoch: 55,
    endsAt: new Date(NOW + 83 * DAY).toISOString(),
    costFrost: 184_000_000,
    publisher: "main",
    uploadedAt: isoTimeAgo(index * 9 * 60 * MINUTE_MS),
    uploadedBy: "ci-deploy",
    createdAt: isoTimeAgo(index * 9 * 60 * MINUTE_MS + 3 * DAY),
    changedAt: isoTimeAgo(index * 9 * 60 * MINUTE_MS),
    trashedAt: null,
    ...overrides,
  };
}
