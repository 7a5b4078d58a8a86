/** Mock API keys: one overdue for rotation, one that expires soon, and one with a malicious name. */

import type { Key, NewKey } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { createMockState } from "../mock-state";
import { isoTimeAgo, MINUTE_MS } from "../scenario";

const DAY_MS = 1_440 * MINUTE_MS;

const mockKey = (id: string, name: string, overrides: Partial<Key> = {}): Key => ({
  id,
  name,
  scopes: ["*"],
  networks: [],
  owners: [],
  vaults: [],
  memberOnly: false,
  endsIfNotRotated: false,
  uploadedBytes: 0,
  createdAt: isoTimeAgo(200 * DAY_MS),
  createdBy: "first",
  usedAt: isoTimeAgo(40 * MINUTE_MS),
  usedFrom: "10.4.0.17",
  ...overrides,
});

export const XSS_TEST_TEXT = `<img src=x onerror="alert(1)">'"\u202egnp.exe ${"long-".repeat(24)}end`;

const mockKeyStore = createMockState((): Key[] => [
  mockKey("4f8k2m9q1r", "ops-oncall", { usedAt: isoTimeAgo(2_000), usedFrom: "127.0.0.1" }),
  mockKey("80zvfasma4", "ci-deploy", {
    scopes: ["cache:purge", "cache:preload", "cache:read"],
    networks: ["10.4.0.0/16", "2001:db8:40::/48"],
    rotateEveryDays: 90,
    rotatedAt: isoTimeAgo(93 * DAY_MS),
    rotateAt: isoTimeAgo(3 * DAY_MS),
    usedAt: isoTimeAgo(2 * MINUTE_MS),
  }),
  mockKey("m2c7w1x9dp", "docs-bot", {
    scopes: ["files:upload"],
    vaults: ["handbook", XSS_TEST_TEXT],
    maxFile: 50 * 2 ** 20,
    maxBytes: 20 * 2 ** 30,
    uploadedBytes: 7_310_000_000,
    expiresAt: isoTimeAgo(-11 * DAY_MS),
    usedAt: isoTimeAgo(6 * MINUTE_MS),
  }),
  mockKey("q9r3k5t7vb", XSS_TEST_TEXT, {
    scopes: ["pins:read", "pins:write", "files:read", "analytics:read", "later:scope"],
    owners: ["\u202eevil"],
    createdBy: XSS_TEST_TEXT,
    usedFrom: XSS_TEST_TEXT,
    usedAt: isoTimeAgo(4 * DAY_MS),
  }),
  mockKey("t5n8h2j4ky", "trust-desk", {
    scopes: ["blocks:write", "audit:read"],
    usedAt: isoTimeAgo(21 * MINUTE_MS),
  }),
  mockKey("w1e6d3f8zs", "old-laptop", { usedAt: isoTimeAgo(140 * DAY_MS), createdBy: "ci-deploy" }),
  mockKey("x7b4n6m2qa", "fresh", {
    scopes: ["nodes:read"],
    createdAt: isoTimeAgo(MINUTE_MS),
    usedAt: null,
  }),
  mockKey("z3g9p5r1uc", "leaked", {
    revokedAt: isoTimeAgo(9 * DAY_MS),
    usedAt: isoTimeAgo(9 * DAY_MS),
  }),
]);

const findKey = (id: string): Key => {
  const found = mockKeyStore.value.find((key) => key.id === id || key.name === id);
  if (!found) throw new MockApiError(404, "KEY_UNKNOWN", `API key ${JSON.stringify(id)} not found`);
  return found;
};

const patchKey = (id: string, part: Partial<Key>): Key => {
  const changed = { ...findKey(id), ...part };
  mockKeyStore.value = mockKeyStore.value.map((key) => (key.id === changed.id ? changed : key));
  return changed;
};

const mockSecret = (id: string) => `wcdn_${id}_demo0secret0that0is0not0valid0anywhere`;

const mockKeyFromRequest = ({ rotateEveryDays: days, ...rest }: NewKey): Key => ({
  ...mockKey(`n${mockKeyStore.value.length}demo0key`, rest.name),
  ...rest,
  rotateEveryDays: days ?? null,
  rotateAt: days ? isoTimeAgo(-days * DAY_MS) : null,
  createdAt: new Date().toISOString(),
  createdBy: "ops-oncall",
  usedAt: null,
  usedFrom: null,
});

/** Purge hooks, by the name of their key. */
const mockKeyHooks = createMockState(() => [{ name: "cms", key: "ci-deploy" }]);

export const handlers: MockHandlers = {
  listKeys: ({ ended }) => ({ items: mockKeyStore.value.filter((key) => ended || !key.revokedAt) }),
  getKey: ({ id }) => findKey(id),
  getS3Credentials: ({ id }) => ({
    accessKeyId: findKey(id).id,
    secretAccessKey: "demo0secret0that0is0not0valid0anywhere00",
    endpoint: "https://s3.example.com",
    region: "auto",
  }),
  createKey: ({ body }) => {
    if (mockKeyStore.value.some(({ name }) => name === body.name))
      throw new MockApiError(
        409,
        "KEY_EXISTS",
        `the key name ${JSON.stringify(body.name)} is already taken`,
      );
    const about = mockKeyFromRequest(body);
    mockKeyStore.value = [...mockKeyStore.value, about];
    return { id: about.id, key: mockSecret(about.id), about };
  },
  updateKey: ({ id, body }) => patchKey(id, body as Partial<Key>),
  rotateKey: ({ id, body }) => {
    const isImmediate = body?.grace === "0s";
    const previousUntil = isImmediate ? null : isoTimeAgo(-DAY_MS);
    const { rotateEveryDays: days } = findKey(id);
    const rotateAt = days ? isoTimeAgo(-days * DAY_MS) : null;
    const about = patchKey(id, { rotatedAt: new Date().toISOString(), rotateAt, previousUntil });
    return { id: about.id, key: mockSecret(about.id), about };
  },
  getKeyImpact: ({ id }) => {
    const owner = findKey(id).name;
    const hooks = mockKeyHooks.value.filter(({ key }) => key === owner);
    const children = mockKeyStore.value.filter((key) => key.createdBy === owner && !key.revokedAt);
    return {
      stops: hooks.map(({ name }) => ({ kind: "hook", name, description: `Purge hook "${name}"` })),
      remains: children.map((child) => ({
        kind: "child_key",
        name: child.name,
        description: `API key "${child.name}", created with this access`,
        command: `wcdn keys delete ${child.id}`,
      })),
      truncated: false,
    };
  },
  transferKey: ({ id, body }) => {
    const moved = mockKeyHooks.value.filter(({ key }) => key === findKey(id).name);
    for (const hook of moved) hook.key = findKey(body.to).name;
    return { webhooks: [], disabledWebhooks: [], hooks: moved.map(({ name }) => name) };
  },
  revokeKey: ({ id }) => {
    const { name } = patchKey(id, { revokedAt: new Date().toISOString() });
    return {
      change: { id: "chg_06h1m438dp3rqpac6ztgkdt5", kind: "key", by: "ops-oncall", ids: 1 },
      made: mockKeyStore.value
        .filter((key) => key.createdBy === name && !key.revokedAt)
        .map((key) => key.name),
    };
  },
};
