import type { OriginHealth } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { allOriginHealth } from "@/demo/handlers/origins";
import { applyEditToPool } from "./edit";
import { originsStatus } from "./status";
import { summarizeProbes } from "./strip";

const healthy = allOriginHealth().map(
  (origin): OriginHealth => ({ ...origin, state: "healthy", reason: null }),
);
const [first, ...others] = healthy;
if (!first) throw new Error("the demo has origins");

describe("the sentence of the origins", () => {
  it("counts them when all is well", () => {
    expect(originsStatus(healthy)).toEqual({ tone: "ok", summary: "9 origins available" });
  });

  it("names the one that is out, and why", () => {
    const unavailable = { ...first, state: "ejected", reason: "returned corrupt data" };
    expect(originsStatus([unavailable, ...others])).toEqual({
      tone: "warn",
      summary: "8 of 9 origins available, baltic ejected: returned corrupt data",
      detail: "Edges fetch content from the origins that are still available.",
    });
  });

  it("cuts a reason that would be the whole page", () => {
    const unavailable = { ...first, state: "unhealthy", reason: "💥".repeat(500) };
    expect([...originsStatus([unavailable, ...others]).summary].length).toBeLessThan(150);
  });

  it("says what does not serve at all", () => {
    const unavailable = healthy.map((origin) => ({ ...origin, state: "ejected" }));
    expect(originsStatus(unavailable)).toMatchObject({
      tone: "bad",
      summary: "No origins available",
    });
    expect(originsStatus([]).summary).toBe("No origins configured");
  });

  it("tells of publishers after them", () => {
    const probed = healthy.map((origin) =>
      origin.name === "quay" ? { ...origin, state: "unhealthy" } : origin,
    );
    expect(originsStatus(probed)).toEqual({
      tone: "warn",
      summary: "9 origins available",
      detail: "1 of 2 publishers is available.",
    });
  });
});

describe("an edit of the pool", () => {
  const baltic = { name: "baltic", url: "https://a.example", weight: 7 };
  const pool = { revision: 3, origins: [baltic], publishers: [{ ...baltic, trusted: true }] };

  it("ejects one, and leaves all else as it is", () => {
    expect(applyEditToPool(pool, { name: "baltic", kind: "aggregator", reason: "slow" })).toEqual({
      origins: [{ ...baltic, ejected: true, reason: "slow" }],
      publishers: pool.publishers,
    });
  });

  it("returns one without the reason that it had", () => {
    const publishers = [{ ...baltic, ejected: true, automatic: true, reason: "slow" }];
    expect(applyEditToPool({ ...pool, publishers }, { name: "baltic", kind: "publisher" })).toEqual(
      {
        origins: [baltic],
        publishers: [{ ...baltic, ejected: false }],
      },
    );
  });

  it("is none of what was removed meanwhile", () => {
    expect(applyEditToPool(pool, { name: "sierra", kind: "aggregator" })).toBeUndefined();
  });
});

describe("a strip in words", () => {
  it("counts what failed among what is known", () => {
    const [passed, failed, unknown] = [
      { good: 5, bad: 0 },
      { good: 1, bad: 2 },
      { good: 0, bad: 0 },
    ];
    expect(summarizeProbes([passed, failed, unknown])).toBe(
      "health probes failed in 1 of 2 intervals of 15 minutes",
    );
    expect(summarizeProbes([passed])).toBe("all probes passed");
    expect(summarizeProbes([unknown])).toBe("no data");
  });
});
