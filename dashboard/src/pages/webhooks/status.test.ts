import type { Webhook } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { webhooksStatus } from "./status";

const NOW = Date.parse("2026-12-22T03:12:00Z");
const webhook = (name: string, more: Partial<Webhook> = {}): Webhook => ({
  id: name,
  name,
  url: "https://cms.example.com/",
  createdBy: "ci",
  enabled: true,
  events: [],
  vaults: [],
  failures: 0,
  waiting: 0,
  revision: 1,
  ...more,
});

describe("the sentence of webhooks", () => {
  it("is quiet when receivers take what they get", () => {
    expect(webhooksStatus([]).summary).toBe("No webhooks");
    expect(webhooksStatus([webhook("a")]).summary).toBe("1 active, none failing");
    expect(webhooksStatus([webhook("a"), webhook("b")]).summary).toBe("2 active, none failing");
  });

  it("names the one that was disabled, before those that fail", () => {
    const lastSuccessAt = "2026-12-19T03:12:00Z";
    const disabled = { enabled: false, disabledReason: "no answer", waiting: 12, lastSuccessAt };
    const failing = webhook("late", { failures: 3, waiting: 1 });
    expect(webhooksStatus([failing, webhook("cms", disabled)], NOW)).toEqual({
      tone: "warn",
      summary: "0 active, 1 failing, 1 auto-disabled",
      detail:
        "Webhook cms was disabled automatically; its last successful delivery was 3 days ago. 12 deliveries are queued and will be sent when you enable the webhook.",
    });
    expect(webhooksStatus([failing], NOW).detail).toBe(
      "Webhook late has failed 3 times in a row. 1 delivery is pending. Retries continue for 3 days.",
    );
  });

  it("does not blame one that somebody switched off", () => {
    expect(webhooksStatus([webhook("a", { enabled: false })])).toEqual({
      tone: "ok",
      summary: "0 active, 1 disabled",
    });
  });
});
