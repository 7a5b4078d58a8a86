import type { Key } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { hasScope, minimalScopes } from "@/api/scopes";
import { keysStatus } from "./status";

const NOW = Date.parse("2026-12-22T03:12:00Z");
const day = (days: number) => new Date(NOW + days * 86_400_000).toISOString();
const key = (name: string, more: Partial<Key> = {}): Key => ({
  id: name,
  name,
  scopes: ["*"],
  networks: [],
  owners: [],
  vaults: [],
  memberOnly: false,
  endsIfNotRotated: false,
  uploadedBytes: 0,
  usedAt: day(-1),
  ...more,
});

describe("the sentence of keys", () => {
  it("is quiet when none waits, and remarks on those that nobody uses", () => {
    expect(keysStatus([key("a"), key("b")], NOW)).toEqual({
      tone: "ok",
      summary: "2 active keys",
    });
    expect(keysStatus([key("a"), key("b", { usedAt: day(-100) })], NOW).detail).toMatch(
      /^1 key has not been used for 90 days/,
    );
  });

  it("names the one that ends, before the one that is to be rotated", () => {
    const late = key("late", { rotateAt: day(-3) });
    expect(keysStatus([late], NOW).summary).toBe(
      "1 active key, rotation of late is 3 days overdue",
    );
    expect(keysStatus([late, key("ci", { expiresAt: day(2) })], NOW)).toMatchObject({
      tone: "warn",
      summary: "2 active keys, ci expires in 2 days, rotation of late is 3 days overdue",
      detail: "Requests with an expired key are rejected.",
    });
  });

  it("does not count those that ended", () => {
    const over = [key("a", { revokedAt: day(-1) }), key("b", { expiresAt: day(-1) })];
    expect(keysStatus(over, NOW).summary).toBe("No active keys");
  });
});

describe("what a key may do", () => {
  it("is told without what is in it anyway", () => {
    expect(minimalScopes(["pins:read", "pins:write"])).toEqual(["pins:write"]);
    expect(minimalScopes(["later:scope"])).toEqual(["later:scope"]);
    expect(minimalScopes(["sites:deploy", "sites:preview"])).toEqual(["sites:deploy"]);
    expect(hasScope(["files:write"], "files:upload")).toBe(true);
    expect(hasScope(["pins:read"], "pins:write")).toBe(false);
  });
});
