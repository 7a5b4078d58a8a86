import { expect, it } from "vitest";
import { locateRegion } from "./places";

it("regions are found by what their names begin with", () => {
  expect(locateRegion("us-east-1")).toEqual(locateRegion("us-east"));
  expect(locateRegion("europe-west")).toEqual(locateRegion("eu-west"));
  expect(locateRegion("ap-southeast-2")).not.toEqual(locateRegion("ap-southeast-1"));
  expect(locateRegion("asia-pacific")?.latitude).toBe(1);
  expect(locateRegion("sa-east")?.side).toBe("right");
});

it("a name that says nothing has no place", () => {
  for (const name of ["basement", "a", "", "constructor"])
    expect(locateRegion(name)).toBeUndefined();
});
