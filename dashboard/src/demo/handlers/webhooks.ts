/** Mock webhooks, including a disabled one and one that responds with HTML, and mock purge hooks. */

import type { Delivery, Webhook } from "@wcdn/client";
import { MockApiError, type MockHandlers, withRevision } from "../control-plane";
import { createMockState } from "../mock-state";
import { isoTimeAgo, MINUTE_MS } from "../scenario";
import { XSS_TEST_TEXT } from "./keys";

const mockWebhook = (id: string, name: string, overrides: Partial<Webhook> = {}): Webhook => ({
  id,
  name,
  url: `https://${id}.example.com/wcdn`,
  events: ["*"],
  vaults: [],
  enabled: true,
  failures: 0,
  waiting: 0,
  revision: 0,
  createdAt: isoTimeAgo(90_000 * MINUTE_MS),
  createdBy: "ops-oncall",
  lastSuccessAt: isoTimeAgo(2 * MINUTE_MS),
  ...overrides,
});

const mockWebhookStore = createMockState((): Webhook[] => [
  mockWebhook("whk_cms", "cms", { events: ["file.*", "vault.*"] }),
  mockWebhook("whk_pager", "pager", { events: ["system.*", "key.expiring"] }),
  mockWebhook("whk_ledger", "ledger", {
    enabled: false,
    disabledReason: "no successful delivery for 3 days: ledger.example.com timed out after 15 s",
    failures: 41,
    waiting: 1_204,
    lastSuccessAt: isoTimeAgo(3 * 1_440 * MINUTE_MS),
  }),
  mockWebhook("whk_odd", XSS_TEST_TEXT, {
    url: `https://example.com/${"a-long-path/".repeat(20)}?q=<b>`,
    events: ["custom.<script>", "file.certified"],
    vaults: [XSS_TEST_TEXT],
  }),
]);

const mockDelivery = (index: number, overrides: Partial<Delivery> = {}): Delivery => ({
  id: `msg_06h9rvqz6zf12zykve91z${100 + index}`,
  webhookId: "",
  event: ["file.certified", "file.uploaded", "cache.purged"][index % 3] ?? "",
  state: "delivered",
  status: 204,
  tookMs: 31 + index,
  tries: 1,
  createdAt: isoTimeAgo(index * 7 * MINUTE_MS),
  triedAt: isoTimeAgo(index * 7 * MINUTE_MS),
  nextTryAt: null,
  answer: "",
  problem: null,
  body: {
    type: "file.certified",
    timestamp: isoTimeAgo(index * 7 * MINUTE_MS),
    data: {
      id: "fil_06h9rvqz",
      name: index === 3 ? XSS_TEST_TEXT : "handbook.pdf",
      by: "docs-bot",
    },
  },
  ...overrides,
});

const DELIVERIES: Delivery[] = Array.from({ length: 60 }, (_, index) => {
  if (index === 0) {
    const problem = "the endpoint timed out after 15 s";
    const nextTryAt = isoTimeAgo(-4 * MINUTE_MS);
    return mockDelivery(index, {
      state: "waiting",
      status: null,
      tries: 2,
      tookMs: 15_000,
      problem,
      nextTryAt,
    });
  }
  if (index !== 3) return mockDelivery(index);
  const responseBody = `<html><script>alert("${XSS_TEST_TEXT}")</script>`;
  return mockDelivery(index, {
    state: "failed",
    status: 500,
    tries: 10,
    answer: responseBody,
    problem: "the endpoint returned 500",
  });
});

const findWebhook = (id: string): Webhook => {
  const found = mockWebhookStore.value.find((webhook) => webhook.id === id);
  if (!found) throw new MockApiError(404, "WEBHOOK_UNKNOWN", `webhook ${id} not found`);
  return found;
};

const SIGNING_SECRET = "whsec_bWFkZSB1cCBmb3IgdGhlIGRlbW8=";

const mockPurgeHookStore = createMockState(() => [
  {
    id: "hok_cms",
    name: "cms",
    all: false,
    force: false,
    createdBy: "ops-oncall",
    networks: [],
    usedAt: isoTimeAgo(19 * MINUTE_MS),
  },
  {
    id: "hok_odd",
    name: XSS_TEST_TEXT,
    all: true,
    force: true,
    createdBy: "ci-deploy",
    networks: [],
  },
]);

export const handlers: MockHandlers = {
  listWebhooks: () => ({ items: mockWebhookStore.value.map(withRevision) }),
  getWebhook: ({ id }) => withRevision(findWebhook(id)),
  createWebhook: ({ body }) => {
    if (!body.url.startsWith("https://"))
      throw new MockApiError(400, "INVALID_ARGUMENT", `url: ${body.url} is not an HTTPS URL`);
    const { name, url, events, vaults = [] } = body;
    const created = mockWebhook(`whk_${mockWebhookStore.value.length}`, name, {
      url,
      events,
      vaults,
      lastSuccessAt: null,
    });
    mockWebhookStore.value = [...mockWebhookStore.value, created];
    return { secret: SIGNING_SECRET, webhook: created };
  },
  updateWebhook: ({ id, body }) => {
    const base = findWebhook(id);
    const changed: Webhook = {
      ...base,
      name: body.name ?? base.name,
      url: body.url ?? base.url,
      events: body.events ?? base.events,
      vaults: body.vaults ?? base.vaults,
      enabled: body.enabled ?? base.enabled,
      disabledReason: body.enabled ? null : (base.disabledReason ?? null),
    };
    mockWebhookStore.value = mockWebhookStore.value.map((webhook) =>
      webhook.id === id ? changed : webhook,
    );
    return changed;
  },
  deleteWebhook: ({ id }) => {
    mockWebhookStore.value = mockWebhookStore.value.filter((webhook) => webhook.id !== id);
    return undefined;
  },
  rotateWebhookSecret: () => ({ secret: SIGNING_SECRET }),
  testWebhook: ({ id }) => mockDelivery(1, { webhookId: id, event: "test" }),
  listDeliveries: ({ progress }) => ({
    items: DELIVERIES.filter(({ state }) => !progress || state === progress),
  }),
  resendDelivery: ({ id }) => mockDelivery(0, { id, state: "waiting" }),
  listHooks: () => ({ items: mockPurgeHookStore.value }),
  createHook: ({ body: { name, all = false, force = false } }) => {
    const hook = {
      id: `hok_${mockPurgeHookStore.value.length}`,
      name,
      all,
      force,
      createdBy: "ops-oncall",
      networks: [],
    };
    mockPurgeHookStore.value = [...mockPurgeHookStore.value, hook];
    return { hook, path: "/hooks/demo-token", secret: SIGNING_SECRET };
  },
  deleteHook: ({ id }) => {
    mockPurgeHookStore.value = mockPurgeHookStore.value.filter((item) => item.id !== id);
    return undefined;
  },
};
