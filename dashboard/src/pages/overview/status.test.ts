import { expect, it } from "vitest";
import { healthTone, trafficStatus } from "./status";

it("shows only the state ok as healthy", () => {
  const tones = ["ok", "unknown", "warning", "critical", "newer", ""].map(healthTone);
  expect(tones).toEqual(["ok", "warn", "warn", "bad", "warn", "warn"]);
});

it("describes the error rate to a key that cannot read the health report", () => {
  expect(trafficStatus({ requests: 1_000, serverErrors: 52 } as never)).toEqual({
    tone: "bad",
    summary: "5.2 % of requests are failing",
  });
  expect(trafficStatus({ requests: 1_000, serverErrors: 1 } as never).summary).toBe(
    "99.9 % of requests served without a server error",
  );
  expect(trafficStatus(undefined).summary).toBe("");
});
