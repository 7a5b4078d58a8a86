import type { OriginHealth } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { origins } from "@/demo/answers/origins";
import { applyEdit } from "./edit";
import { originsStatus } from "./status";
import { summary } from "./strip";

const healthy = origins().map((it): OriginHealth => ({ ...it, state: "healthy", reason: null }));
const [first, ...others] = healthy;
if (!first) throw new Error("the demo has origins");

describe("the sentence of the origins", () => {
  it("counts them when all is well", () => {
    expect(originsStatus(healthy)).toEqual({ tone: "ok", sentence: "9 origins available" });
  });

  it("names the one that is out, and why", () => {
    const out = { ...first, state: "ejected", reason: "returned corrupt data" };
    expect(originsStatus([out, ...others])).toEqual({
      tone: "warn",
      sentence: "8 of 9 origins available, baltic ejected: returned corrupt data",
      detail: "Edges fetch content from the origins that are still available.",
    });
  });

  it("cuts a reason that would be the whole page", () => {
    const out = { ...first, state: "unhealthy", reason: "💥".repeat(500) };
    expect([...originsStatus([out, ...others]).sentence].length).toBeLessThan(150);
  });

  it("says what does not serve at all", () => {
    const out = healthy.map((it) => ({ ...it, state: "ejected" }));
    expect(originsStatus(out)).toMatchObject({ tone: "bad", sentence: "No origins available" });
    expect(originsStatus([]).sentence).toBe("No origins configured");
  });

  it("tells of publishers after them", () => {
    const known = healthy.map((it) => (it.name === "quay" ? { ...it, state: "unhealthy" } : it));
    expect(originsStatus(known)).toEqual({
      tone: "warn",
      sentence: "9 origins available",
      detail: "1 of 2 publishers is available.",
    });
  });
});

describe("an edit of the pool", () => {
  const baltic = { name: "baltic", url: "https://a.example", weight: 7 };
  const pool = { revision: 3, origins: [baltic], publishers: [{ ...baltic, trusted: true }] };

  it("ejects one, and leaves all else as it is", () => {
    expect(applyEdit(pool, { name: "baltic", kind: "aggregator", reason: "slow" })).toEqual({
      origins: [{ ...baltic, ejected: true, reason: "slow" }],
      publishers: pool.publishers,
    });
  });

  it("returns one without the reason that it had", () => {
    const publishers = [{ ...baltic, ejected: true, automatic: true, reason: "slow" }];
    expect(applyEdit({ ...pool, publishers }, { name: "baltic", kind: "publisher" })).toEqual({
      origins: [baltic],
      publishers: [{ ...baltic, ejected: false }],
    });
  });

  it("is none of what was removed meanwhile", () => {
    expect(applyEdit(pool, { name: "sierra", kind: "aggregator" })).toBeUndefined();
  });
});

describe("a strip in words", () => {
  it("counts what failed among what is known", () => {
    const [good, bad, unknown] = [
      { good: 5, bad: 0 },
      { good: 1, bad: 2 },
      { good: 0, bad: 0 },
    ];
    expect(summary([good, bad, unknown])).toBe(
      "health probes failed in 1 of 2 intervals of 15 minutes",
    );
    expect(summary([good])).toBe("all probes passed");
    expect(summary([unknown])).toBe("no data");
  });
});
