import { expect, it } from "vitest";
import { channelCliCommand, ruleCliCommand } from "./commands";

it("creates a new rule and updates an existing one", () => {
  const rule = { name: "slow", kind: "threshold", figure: "p95", bound: 120 };
  expect(ruleCliCommand(rule)).toBe(
    "wcdn alerts rules create slow --kind threshold --metric p95 --above 120",
  );
  expect(ruleCliCommand({ ...rule, bound: 90 }, rule)).toBe(
    "wcdn alerts rules update slow --above 90",
  );
});

it("creates a new channel and updates an existing one", () => {
  const channel = { name: "ops", kind: "slack", least: "notice", settings: { url: "https://a" } };
  expect(channelCliCommand(channel)).toBe("wcdn alerts channels create ops url=@FILE --kind slack");
  expect(channelCliCommand({ ...channel, least: "critical" }, channel)).toBe(
    "wcdn alerts channels update ops --min-severity critical",
  );
});
