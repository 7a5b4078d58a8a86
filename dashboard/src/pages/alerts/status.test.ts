import type { Alert, AlertRule } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { channelFromForm } from "./channel-dialog";
import { describeCondition, ruleFromForm } from "./condition";
import { alertsStatus } from "./status";

const NOW = new Date("2026-12-22T03:12:00Z");
const open: Alert = {
  id: "alr_1",
  rule: "node-lost",
  severity: "warning",
  summary: "Edge sa-east-1 has a failing disk cache.",
  value: 1,
  silenced: false,
  told: ["ops"],
  beganAt: "2026-12-22T03:04:00Z",
};
const resolved = { ...open, endedAt: "2026-12-22T00:12:00Z" };

describe("the sentence of alerts", () => {
  it("says when it was quiet again", () => {
    expect(alertsStatus([resolved], 1, NOW)).toEqual({
      tone: "ok",
      summary: "No alerts firing",
      detail: "The last alert resolved 3 hours ago.",
    });
  });

  it("says what is wrong if it is one thing", () => {
    expect(alertsStatus([open, resolved], 1, NOW)).toEqual({
      tone: "warn",
      summary: "1 alert firing: Edge sa-east-1 has a failing disk cache.",
      detail: "",
    });
  });

  it("counts several, and says how bad they are", () => {
    const critical = { ...open, severity: "critical", beganAt: "2026-12-22T03:10:00Z" };
    expect(alertsStatus([open, critical, { ...open, silenced: true }], 0, NOW)).toEqual({
      tone: "bad",
      summary: "2 alerts firing, the oldest for 8 minutes",
      detail:
        "1 alert is critical. 1 more alert is silenced. No notification channel is set up, so no notifications are sent.",
    });
  });

  it("does not call silence health", () => {
    expect(alertsStatus([{ ...open, silenced: true }], 1, NOW).summary).toBe(
      "1 alert firing, silenced",
    );
  });
});

describe("a rule in words", () => {
  const rule: AlertRule = { name: "a", kind: "threshold", figure: "error_rate", bound: 5 };
  const metrics = [{ name: "error_rate", unit: "%", by: ["region"], note: "" }];

  it("has its unit, its place and its time", () => {
    expect(describeCondition({ ...rule, by: "region", for: "2m" }, metrics)).toBe(
      "Error rate per region is above 5 % for 2 minutes",
    );
    expect(describeCondition({ ...rule, below: true, for: "0s" }, metrics)).toBe(
      "Error rate is below 5 %",
    );
  });

  it("says edge, keeps an unknown metric's name, and does not round durations", () => {
    expect(describeCondition({ ...rule, figure: "new", by: "node", for: "1h30m" }, metrics)).toBe(
      "new per edge is above 5 for 1 hour 30 minutes",
    );
  });

  it("tells kinds apart", () => {
    expect(describeCondition({ ...rule, kind: "anomaly", for: "10m" }, metrics)).toBe(
      "Error rate is above its usual value for that hour by 5 standard deviations for 10 minutes",
    );
    expect(describeCondition({ ...rule, kind: "trend", for: "6h" }, metrics)).toBe(
      "Error rate is forecast to exceed 5 % within 6 hours",
    );
    expect(
      describeCondition({ ...rule, kind: "pattern", figure: "key.refused", for: "10m" }, metrics),
    ).toBe("key.refused appears in the audit log 5 or more times within 10 minutes");
  });
});

describe("a form", () => {
  it("is a rule, whose name stays", () => {
    const fields = new FormData();
    const filled = {
      kind: "threshold",
      figure: "p95",
      side: "below",
      bound: "1.5",
      note: " a\n b ",
    };
    for (const [name, value] of Object.entries(filled)) fields.set(name, value);
    fields.append("channels", "ops");
    expect(
      ruleFromForm(fields, { name: "slow", kind: "trend", figure: "p99", bound: 2 }),
    ).toMatchObject({
      name: "slow",
      kind: "threshold",
      below: true,
      bound: 1.5,
      channels: ["ops"],
      note: "a b",
      enabled: false,
    });
  });

  it("is a channel without what was left empty", () => {
    const fields = new FormData();
    for (const name of ["name", "kind", "least"]) fields.set(name, name);
    fields.set("settings.url", "https://a.example");
    fields.set("settings.authorization", "");
    expect(channelFromForm(fields).settings).toEqual({ url: "https://a.example" });
  });
});
