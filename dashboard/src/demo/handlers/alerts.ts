/** Mock alerts, rules, channels and silences. User-supplied fields contain injection attempts. */

import type { Alert, AlertChannel, AlertRule, Silence } from "@wcdn/client";
import { revisionTag } from "@/api/snapshot";
import { MockApiError, type MockHandlers, mockRevision } from "../control-plane";
import { createMockState } from "../mock-state";
import { isoTimeAgo, MINUTE_MS, NODE_LOST_AT, ORIGIN_EJECTED_AT } from "../scenario";

const XSS_TEST_TEXT = `"><img src=x onerror=alert(1)> \u202egnp.exe`;

const mockAlert = (id: string, rule: string, summary: string): Alert => ({
  id: `alr_06h9rvqz6zf12zykve91z3${id}`,
  rule,
  severity: "warning",
  subject: null,
  summary,
  value: 1,
  silenced: false,
  told: ["ops"],
});

const ALERTS: Alert[] = [
  {
    ...mockAlert("yz", "node-lost", "1 edge in region asia-pacific has stopped responding."),
    subject: "asia-pacific",
    beganAt: new Date(NODE_LOST_AT).toISOString(),
  },
  {
    ...mockAlert(
      "yw",
      "certificate-ends",
      "The control plane's TLS certificate expires in 9 days, below the threshold of 14 days.",
    ),
    beganAt: new Date(ORIGIN_EJECTED_AT).toISOString(),
  },
  {
    ...mockAlert(
      "yv",
      "origins-failing",
      "44% of the aggregators are healthy, below the threshold of 50% for 10m.",
    ),
    beganAt: isoTimeAgo(735 * MINUTE_MS),
    endedAt: isoTimeAgo(600 * MINUTE_MS),
  },
  {
    ...mockAlert("yu", "region-dark", "No edge in region sa-east is live and receiving traffic."),
    severity: "critical",
    subject: "sa-east",
    told: ["ops", "night"],
    beganAt: isoTimeAgo(4_000 * MINUTE_MS),
    endedAt: isoTimeAgo(3_988 * MINUTE_MS),
  },
  {
    ...mockAlert(
      "yt",
      "channel-failing",
      `Alert channel ${XSS_TEST_TEXT} is failing to deliver notifications.`,
    ),
    severity: "critical",
    subject: XSS_TEST_TEXT,
    beganAt: isoTimeAgo(9_000 * MINUTE_MS),
    endedAt: isoTimeAgo(8_900 * MINUTE_MS),
  },
];

const mockRule = (name: string, figure: string, bound: number, note: string): AlertRule => ({
  name,
  kind: "threshold",
  figure,
  by: "",
  below: false,
  bound,
  for: "2m",
  severity: "warning",
  channels: [],
  enabled: true,
  builtIn: true,
  note,
});

const BUILT_IN_RULES: readonly AlertRule[] = [
  {
    ...mockRule(
      "region-dark",
      "nodes_live",
      1,
      "No edge in the region is receiving traffic. Route viewers to another region until it recovers.",
    ),
    by: "region",
    below: true,
    for: "30s",
    severity: "critical",
  },
  {
    ...mockRule(
      "node-lost",
      "nodes_lost",
      0,
      "Run `wcdn edges list` to find the lost edge. If it was removed on purpose, run `wcdn edges delete EDGE`.",
    ),
    by: "region",
  },
  {
    ...mockRule(
      "traffic-gone",
      "requests",
      4,
      "Traffic is far below normal for this hour of the week. Check that DNS still points to the edges.",
    ),
    kind: "anomaly",
    below: true,
    for: "10m",
  },
  {
    ...mockRule("disk-full-soon", "disk", 95, "Free up disk space, or enlarge the volume."),
    kind: "trend",
    by: "node",
    for: "6h",
  },
  {
    ...mockRule(
      "keys-guessed",
      "key.refused",
      500,
      "Run `wcdn audit list --action key.refused` to see the source addresses.",
    ),
    kind: "pattern",
    severity: "notice",
    for: "10m",
  },
  {
    ...mockRule(
      "certificate-ends",
      "certificate_days",
      14,
      "Renew the certificate in tls.certificate. The file is reloaded automatically.",
    ),
    below: true,
    for: "0s",
  },
];

const mockRuleStore = createMockState((): AlertRule[] => [
  ...BUILT_IN_RULES,
  {
    ...mockRule("slow-eu", "p95", 120, `Contact ${XSS_TEST_TEXT} ${"why-".repeat(60)}`),
    by: "region",
    builtIn: false,
    enabled: false,
  },
]);

const mockChannelStore = createMockState((): AlertChannel[] => [
  { name: "ops", kind: "slack", least: "notice", settings: { url: "https://hooks.slack.com/…" } },
  {
    name: "night",
    kind: "pagerduty",
    least: "critical",
    settings: { routing_key: "…" },
    problem: `PagerDuty returned 400: ${XSS_TEST_TEXT}`,
  },
]);

const mockSilenceStore = createMockState((): Silence[] => [
  {
    id: "sil_06h9rvqz6zf12zykve91z3yx",
    rule: "region-busy",
    subject: "us-west",
    until: isoTimeAgo(-90 * MINUTE_MS),
    reason: `planned load test ${XSS_TEST_TEXT}`,
    createdBy: "ops-oncall",
  },
]);

const mockMetric = (name: string, unit: string, by: string[], note: string) => ({
  name,
  unit,
  by,
  note,
});

const withRevision = <Item>(item: Item) => ({ ...item, revision: mockRevision(item) });

/** Replaces the item with the same name, if `ifMatch` is its version. */
function replaceItem<Item extends { name: string }>(
  store: { value: Item[] },
  item: Item,
  ifMatch: string,
) {
  const current = store.value.find(({ name }) => name === item.name);
  if (!current || ifMatch !== revisionTag(mockRevision(current))) {
    throw new MockApiError(412, "CHANGED", "the ETag is outdated");
  }
  store.value = store.value.map((other) => (other === current ? item : other));
  return item;
}

export const handlers: MockHandlers = {
  // Query parameters arrive as strings.
  listAlerts: ({ ended }) => ({
    items: ALERTS.filter(({ endedAt }) => String(ended) === "true" || !endedAt),
  }),
  acknowledgeExpiry: () => ({ losses: [] }),
  listRules: () => ({
    items: mockRuleStore.value.map(withRevision),
    figures: [
      mockMetric(
        "requests",
        "/s",
        ["region", "node"],
        "Viewer requests per second over the last minute",
      ),
      mockMetric("p95", "ms", ["region", "node"], "95th percentile of request latency"),
      mockMetric(
        "disk",
        "%",
        ["region", "node"],
        "Usage of the file system that holds an edge's state",
      ),
      mockMetric(
        "nodes_live",
        "",
        ["region"],
        "Edges that follow the event log and are not cordoned",
      ),
      mockMetric("nodes_lost", "", ["region", "node"], "Edges lost in the last hour"),
      mockMetric("certificate_days", "d", [], "Days until the control plane's certificate expires"),
    ],
  }),
  createRule: ({ body }) => {
    if (!/^[a-z0-9-]+$/.test(body.name)) {
      throw new MockApiError(
        400,
        "INVALID",
        "rule.name: use lowercase letters, digits and hyphens",
      );
    }
    if (mockRuleStore.value.some(({ name }) => name === body.name)) {
      throw new MockApiError(
        409,
        "ALERT_RULE_NAME_TAKEN",
        `the rule "${body.name}" already exists`,
      );
    }
    mockRuleStore.value = [...mockRuleStore.value, body];
    return body;
  },
  updateRule: ({ ifMatch, body }) =>
    replaceItem(mockRuleStore, { ...body, builtIn: false }, ifMatch),
  deleteRule: ({ id }) => {
    const builtIn = BUILT_IN_RULES.find(({ name }) => name === id);
    mockRuleStore.value = mockRuleStore.value.flatMap((rule) =>
      rule.name === id ? (builtIn ?? []) : rule,
    );
    return undefined;
  },
  listChannels: () => ({ items: mockChannelStore.value.map(withRevision) }),
  createChannel: ({ body }) => {
    if (mockChannelStore.value.some(({ name }) => name === body.name)) {
      throw new MockApiError(
        409,
        "ALERT_CHANNEL_NAME_TAKEN",
        `the channel "${body.name}" already exists`,
      );
    }
    mockChannelStore.value = [...mockChannelStore.value, body];
    return body;
  },
  updateChannel: ({ ifMatch, body }) => replaceItem(mockChannelStore, body, ifMatch),
  deleteChannel: ({ id }) => {
    mockChannelStore.value = mockChannelStore.value.filter(({ name }) => name !== id);
    return undefined;
  },
  testChannel: ({ id }) =>
    id === "night"
      ? { delivered: false, answer: `PagerDuty returned 400: ${XSS_TEST_TEXT}` }
      : { delivered: true, answer: "200" },
  listSilences: () => ({ items: mockSilenceStore.value }),
  createSilence: ({ body: { reason, rule = null, subject = null } }) => {
    const created = {
      rule,
      subject,
      reason,
      until: isoTimeAgo(-120 * MINUTE_MS),
      createdBy: "ops-oncall",
    };
    const silence = { id: `sil_${mockSilenceStore.value.length}`, ...created };
    mockSilenceStore.value = [...mockSilenceStore.value, silence];
    return silence;
  },
  deleteSilence: ({ id }) => {
    mockSilenceStore.value = mockSilenceStore.value.filter((silence) => silence.id !== id);
    return undefined;
  },
};
