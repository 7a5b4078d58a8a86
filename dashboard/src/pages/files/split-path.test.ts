import { expect, it } from "vitest";
import { splitPath } from "./split-path";

it("a name has folders before its last part", () => {
  expect(splitPath("2026/12/a.txt")).toEqual(["2026/12/", "a.txt"]);
  expect(splitPath("a.txt")).toEqual(["", "a.txt"]);
});
