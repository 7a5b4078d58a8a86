import { expect, it } from "vitest";
import { paddedRange, toLinePath } from "./spark";

it("draws a series of zeros on the baseline", () => {
  expect(toLinePath([0, 0, 0], ...paddedRange([0, 0, 0]))).toBe(
    "M0.00 24.00L50.00 24.00L100.00 24.00",
  );
});

it("pads the scale, but not below zero", () => {
  expect(paddedRange([0, null, 10])).toEqual([0, 11]);
  expect(paddedRange([10, 10])).toEqual([9, 11]);
});
