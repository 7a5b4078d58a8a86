/** Mock API keys: one overdue for rotation, one that expires soon, and one with a malicious name. */

import type { Key, NewKey } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { mockState } from "../mock-state";
import { ago, MINUTE } from "../scenario";

const DAY = 1_440 * MINUTE;

const key = (id: string, name: string, overrides: Partial<Key> = {}): Key => ({
  id,
  name,
  scopes: ["*"],
  networks: [],
  owners: [],
  vaults: [],
  memberOnly: false,
  endsIfNotRotated: false,
  uploadedBytes: 0,
  createdAt: ago(200 * DAY),
  createdBy: "first",
  usedAt: ago(40 * MINUTE),
  usedFrom: "10.4.0.17",
  ...overrides,
});

export const HOSTILE = `<img src=x onerror="alert(1)">'"\u202egnp.exe ${"long-".repeat(24)}end`;

const keys = mockState((): Key[] => [
  key("4f8k2m9q1r", "ops-oncall", { usedAt: ago(2_000), usedFrom: "127.0.0.1" }),
  key("80zvfasma4", "ci-deploy", {
    scopes: ["cache:purge", "cache:preload", "cache:read"],
    networks: ["10.4.0.0/16", "2001:db8:40::/48"],
    rotateEveryDays: 90,
    rotatedAt: ago(93 * DAY),
    rotateAt: ago(3 * DAY),
    usedAt: ago(2 * MINUTE),
  }),
  key("m2c7w1x9dp", "docs-bot", {
    scopes: ["files:upload"],
    vaults: ["handbook", HOSTILE],
    maxFile: 50 * 2 ** 20,
    maxBytes: 20 * 2 ** 30,
    uploadedBytes: 7_310_000_000,
    expiresAt: ago(-11 * DAY),
    usedAt: ago(6 * MINUTE),
  }),
  key("q9r3k5t7vb", HOSTILE, {
    scopes: ["pins:read", "pins:write", "files:read", "analytics:read", "later:scope"],
    owners: ["\u202eevil"],
    createdBy: HOSTILE,
    usedFrom: HOSTILE,
    usedAt: ago(4 * DAY),
  }),
  key("t5n8h2j4ky", "trust-desk", {
    scopes: ["blocks:write", "audit:read"],
    usedAt: ago(21 * MINUTE),
  }),
  key("w1e6d3f8zs", "old-laptop", { usedAt: ago(140 * DAY), createdBy: "ci-deploy" }),
  key("x7b4n6m2qa", "fresh", { scopes: ["nodes:read"], createdAt: ago(MINUTE), usedAt: null }),
  key("z3g9p5r1uc", "leaked", { revokedAt: ago(9 * DAY), usedAt: ago(9 * DAY) }),
]);

const find = (id: string): Key => {
  const found = keys.value.find((key) => key.id === id || key.name === id);
  if (!found) throw new MockApiError(404, "KEY_UNKNOWN", `API key ${JSON.stringify(id)} not found`);
  return found;
};

const patchKey = (id: string, part: Partial<Key>): Key => {
  const changed = { ...find(id), ...part };
  keys.value = keys.value.map((key) => (key.id === changed.id ? changed : key));
  return changed;
};

const secretFor = (id: string) => `wcdn_${id}_demo0secret0that0is0not0valid0anywhere`;

const buildKey = ({ rotateEveryDays: days, ...rest }: NewKey): Key => ({
  ...key(`n${keys.value.length}demo0key`, rest.name),
  ...rest,
  rotateEveryDays: days ?? null,
  rotateAt: days ? ago(-days * DAY) : null,
  createdAt: new Date().toISOString(),
  createdBy: "ops-oncall",
  usedAt: null,
  usedFrom: null,
});

export const handlers: MockHandlers = {
  listKeys: ({ ended }) => ({ items: keys.value.filter((key) => ended || !key.revokedAt) }),
  getKey: ({ id }) => find(id),
  createKey: ({ body }) => {
    if (keys.value.some(({ name }) => name === body.name))
      throw new MockApiError(
        409,
        "KEY_EXISTS",
        `the key name ${JSON.stringify(body.name)} is already taken`,
      );
    const about = buildKey(body);
    keys.value = [...keys.value, about];
    return { id: about.id, key: secretFor(about.id), about };
  },
  updateKey: ({ id, body }) => patchKey(id, body as Partial<Key>),
  rotateKey: ({ id, body }) => {
    const isImmediate = body?.grace === "0s";
    const previousUntil = isImmediate ? null : ago(-DAY);
    const { rotateEveryDays: days } = find(id);
    const rotateAt = days ? ago(-days * DAY) : null;
    const about = patchKey(id, { rotatedAt: new Date().toISOString(), rotateAt, previousUntil });
    return { id: about.id, key: secretFor(about.id), about };
  },
  revokeKey: ({ id }) => {
    const { name } = patchKey(id, { revokedAt: new Date().toISOString() });
    return {
      change: { id: "chg_06h1m438dp3rqpac6ztgkdt5", kind: "key", by: "ops-oncall", ids: 1 },
      made: keys.value
        .filter((key) => key.createdBy === name && !key.revokedAt)
        .map((key) => key.name),
    };
  },
};
