/** Mock webhooks, including a disabled one and one that responds with HTML, and mock purge hooks. */

import type { Delivery, Webhook } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { mockState } from "../mock-state";
import { ago, MINUTE } from "../scenario";
import { HOSTILE } from "./keys";

const webhook = (id: string, name: string, overrides: Partial<Webhook> = {}): Webhook => ({
  id,
  name,
  url: `https://${id}.example.com/wcdn`,
  events: [],
  vaults: [],
  enabled: true,
  failures: 0,
  waiting: 0,
  createdAt: ago(90_000 * MINUTE),
  createdBy: "ops-oncall",
  lastSuccessAt: ago(2 * MINUTE),
  ...overrides,
});

const webhooks = mockState((): Webhook[] => [
  webhook("whk_cms", "cms", { events: ["file.*", "vault.*"] }),
  webhook("whk_pager", "pager", { events: ["system.*", "key.expiring"] }),
  webhook("whk_ledger", "ledger", {
    enabled: false,
    disabledReason: "no successful delivery for 3 days: ledger.example.com timed out after 15 s",
    failures: 41,
    waiting: 1_204,
    lastSuccessAt: ago(3 * 1_440 * MINUTE),
  }),
  webhook("whk_odd", HOSTILE, {
    url: `https://example.com/${"a-long-path/".repeat(20)}?q=<b>`,
    events: ["custom.<script>", "file.certified"],
    vaults: [HOSTILE],
  }),
]);

const delivery = (index: number, overrides: Partial<Delivery> = {}): Delivery => ({
  id: `msg_06h9rvqz6zf12zykve91z${100 + index}`,
  webhookId: "",
  event: ["file.certified", "file.uploaded", "cache.purged"][index % 3] ?? "",
  state: "delivered",
  status: 204,
  tookMs: 31 + index,
  tries: 1,
  createdAt: ago(index * 7 * MINUTE),
  triedAt: ago(index * 7 * MINUTE),
  nextTryAt: null,
  answer: "",
  problem: null,
  body: {
    type: "file.certified",
    timestamp: ago(index * 7 * MINUTE),
    data: { id: "fil_06h9rvqz", name: index === 3 ? HOSTILE : "handbook.pdf", by: "docs-bot" },
  },
  ...overrides,
});

const DELIVERIES: Delivery[] = Array.from({ length: 60 }, (_, index) => {
  if (index === 0) {
    const problem = "the endpoint timed out after 15 s";
    const nextTryAt = ago(-4 * MINUTE);
    return delivery(index, {
      state: "waiting",
      status: null,
      tries: 2,
      tookMs: 15_000,
      problem,
      nextTryAt,
    });
  }
  if (index !== 3) return delivery(index);
  const responseBody = `<html><script>alert("${HOSTILE}")</script>`;
  return delivery(index, {
    state: "failed",
    status: 500,
    tries: 10,
    answer: responseBody,
    problem: "the endpoint returned 500",
  });
});

const find = (id: string): Webhook => {
  const found = webhooks.value.find((webhook) => webhook.id === id);
  if (!found) throw new MockApiError(404, "WEBHOOK_UNKNOWN", `webhook ${id} not found`);
  return found;
};

const SECRET = "whsec_bWFkZSB1cCBmb3IgdGhlIGRlbW8=";

const hooks = mockState(() => [
  {
    id: "hok_cms",
    name: "cms",
    all: false,
    force: false,
    createdBy: "ops-oncall",
    networks: [],
    usedAt: ago(19 * MINUTE),
  },
  { id: "hok_odd", name: HOSTILE, all: true, force: true, createdBy: "ci-deploy", networks: [] },
]);

export const handlers: MockHandlers = {
  listWebhooks: () => ({ items: webhooks.value }),
  getWebhook: ({ id }) => find(id),
  createWebhook: ({ body }) => {
    if (!body.url.startsWith("https://"))
      throw new MockApiError(400, "INVALID_ARGUMENT", `url: ${body.url} is not an HTTPS URL`);
    const { name, url, events = [], vaults = [] } = body;
    const created = webhook(`whk_${webhooks.value.length}`, name, {
      url,
      events,
      vaults,
      lastSuccessAt: null,
    });
    webhooks.value = [...webhooks.value, created];
    return { secret: SECRET, webhook: created };
  },
  updateWebhook: ({ id, body }) => {
    const base = find(id);
    const changed: Webhook = {
      ...base,
      name: body.name ?? base.name,
      url: body.url ?? base.url,
      events: body.events ?? base.events,
      vaults: body.vaults ?? base.vaults,
      enabled: body.enabled ?? base.enabled,
      disabledReason: body.enabled ? null : (base.disabledReason ?? null),
    };
    webhooks.value = webhooks.value.map((webhook) => (webhook.id === id ? changed : webhook));
    return changed;
  },
  deleteWebhook: ({ id }) => {
    webhooks.value = webhooks.value.filter((webhook) => webhook.id !== id);
    return undefined;
  },
  rotateWebhookSecret: () => ({ secret: SECRET }),
  testWebhook: ({ id }) => delivery(1, { webhookId: id, event: "test" }),
  listDeliveries: ({ progress }) => ({
    items: DELIVERIES.filter(({ state }) => !progress || state === progress),
  }),
  resendDelivery: ({ id }) => delivery(0, { id, state: "waiting" }),
  listHooks: () => ({ items: hooks.value }),
  createHook: ({ body: { name, all = false, force = false } }) => {
    const hook = {
      id: `hok_${hooks.value.length}`,
      name,
      all,
      force,
      createdBy: "ops-oncall",
      networks: [],
    };
    hooks.value = [...hooks.value, hook];
    return { hook, path: "/hooks/demo-token", secret: SECRET };
  },
  deleteHook: ({ id }) => {
    hooks.value = hooks.value.filter((item) => item.id !== id);
    return undefined;
  },
};
