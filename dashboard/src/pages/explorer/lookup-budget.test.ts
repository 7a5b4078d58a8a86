import { expect, it } from "vitest";
import { LookupBudget } from "./lookup-budget";

const granted = (budget: LookupBudget, now: number) =>
  Array.from({ length: 500 }, () => budget.tryAcquire(now)).filter(Boolean).length;

it.each([
  [null, 200],
  [50, 10],
  [4, 0],
  [100_000, 200],
])("with a rate limit of %s, allows %s lookups in any minute", (perMinute, lookups) => {
  const budget = new LookupBudget(perMinute);
  expect([0, 59_999, 60_000].map((now) => granted(budget, now))).toEqual([lookups, 0, lookups]);
});

it("allows no lookups for a minute after a pause", () => {
  const budget = new LookupBudget(50);
  budget.pause(0);
  expect([59_999, 60_000].map((now) => granted(budget, now))).toEqual([0, 10]);
});
