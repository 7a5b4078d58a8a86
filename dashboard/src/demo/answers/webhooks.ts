/** Mock webhooks, including a disabled one and one that responds with HTML, and mock purge hooks. */

import type { Delivery, Webhook } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { mockState } from "../mock-state";
import { ago, MINUTE } from "../scenario";
import { HOSTILE } from "./keys";

const webhook = (id: string, name: string, more: Partial<Webhook> = {}): Webhook => ({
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
  ...more,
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

const delivery = (at: number, more: Partial<Delivery> = {}): Delivery => ({
  id: `msg_06h9rvqz6zf12zykve91z${100 + at}`,
  webhookId: "",
  event: ["file.certified", "file.uploaded", "cache.purged"][at % 3] ?? "",
  state: "delivered",
  status: 204,
  tookMs: 31 + at,
  tries: 1,
  createdAt: ago(at * 7 * MINUTE),
  triedAt: ago(at * 7 * MINUTE),
  nextTryAt: null,
  answer: "",
  problem: null,
  body: {
    type: "file.certified",
    timestamp: ago(at * 7 * MINUTE),
    data: { id: "fil_06h9rvqz", name: at === 3 ? HOSTILE : "handbook.pdf", by: "docs-bot" },
  },
  ...more,
});

const DELIVERIES: Delivery[] = Array.from({ length: 60 }, (_, at) => {
  if (at === 0) {
    const problem = "the endpoint timed out after 15 s";
    const nextTryAt = ago(-4 * MINUTE);
    return delivery(at, {
      state: "waiting",
      status: null,
      tries: 2,
      tookMs: 15_000,
      problem,
      nextTryAt,
    });
  }
  if (at !== 3) return delivery(at);
  const answer = `<html><script>alert("${HOSTILE}")</script>`;
  return delivery(at, {
    state: "failed",
    status: 500,
    tries: 10,
    answer,
    problem: "the endpoint returned 500",
  });
});

const find = (id: string): Webhook => {
  const found = webhooks.now.find((it) => it.id === id);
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

export const answers: MockHandlers = {
  listWebhooks: () => ({ items: webhooks.now }),
  getWebhook: ({ id }) => find(id),
  createWebhook: ({ body }) => {
    if (!body.url.startsWith("https://"))
      throw new MockApiError(400, "INVALID_ARGUMENT", `url: ${body.url} is not an HTTPS URL`);
    const { name, url, events = [], vaults = [] } = body;
    const made = webhook(`whk_${webhooks.now.length}`, name, {
      url,
      events,
      vaults,
      lastSuccessAt: null,
    });
    webhooks.now = [...webhooks.now, made];
    return { secret: SECRET, webhook: made };
  },
  updateWebhook: ({ id, body }) => {
    const known = find(id);
    const changed: Webhook = {
      ...known,
      name: body.name ?? known.name,
      url: body.url ?? known.url,
      events: body.events ?? known.events,
      vaults: body.vaults ?? known.vaults,
      enabled: body.enabled ?? known.enabled,
      disabledReason: body.enabled ? null : (known.disabledReason ?? null),
    };
    webhooks.now = webhooks.now.map((it) => (it.id === id ? changed : it));
    return changed;
  },
  deleteWebhook: ({ id }) => {
    webhooks.now = webhooks.now.filter((it) => it.id !== id);
    return undefined;
  },
  rotateWebhookSecret: () => ({ secret: SECRET }),
  testWebhook: ({ id }) => delivery(1, { webhookId: id, event: "test" }),
  listDeliveries: ({ progress }) => ({
    items: DELIVERIES.filter(({ state }) => !progress || state === progress),
  }),
  resendDelivery: ({ id }) => delivery(0, { id, state: "waiting" }),
  listHooks: () => ({ items: hooks.now }),
  createHook: ({ body: { name, all = false, force = false } }) => {
    const hook = {
      id: `hok_${hooks.now.length}`,
      name,
      all,
      force,
      createdBy: "ops-oncall",
      networks: [],
    };
    hooks.now = [...hooks.now, hook];
    return { hook, path: "/hooks/demo-token", secret: SECRET };
  },
  deleteHook: ({ id }) => {
    hooks.now = hooks.now.filter((it) => it.id !== id);
    return undefined;
  },
};
