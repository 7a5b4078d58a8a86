import { OPERATIONS } from "@wcdn/client";
import { expect, it } from "vitest";
import { mockCaller } from "@/demo/fixtures";
import table from "../../../control-plane/core/src/auth/operation/table.rs?raw";
import { rejectionCode } from "./permissions";
import type { Operation } from "./session";

/** Operations that need no API key, so the vault role in their rows does not apply. */
const PUBLIC_OPERATIONS: readonly Operation[] = [
  "health",
  "getSignInOptions",
  "startSignIn",
  "finishSignIn",
  "startLogin",
  "pollLogin",
  "exchangeToken",
];

it("allows the public operations without a key", () => {
  expect(PUBLIC_OPERATIONS.filter((name) => rejectionCode(undefined, name))).toEqual([]);
});

it("allows a tenant exactly the operations that the control plane allows", () => {
  const { key } = mockCaller({ owners: ["acme"] });
  const rows = [...table.matchAll(/^ {4}\w+ +\[[^\]]*\] +(\S+) +\S+ +\[([^\]]*)\];/gm)];
  const allowed = rows
    .filter(([, role]) => role !== "-")
    .flatMap(([, , endpoints = ""]) => endpoints.split(/\W+/));
  const operations = (Object.keys(OPERATIONS) as Operation[]).filter(
    (name) => !PUBLIC_OPERATIONS.includes(name),
  );
  expect(operations.filter((name) => !rejectionCode(key, name))).toEqual(
    operations.filter((name) => allowed.includes(name)),
  );
});

it("lets a key that is restricted to vaults deploy, but not create a site", () => {
  const { key } = mockCaller({ vaults: ["site-blog"] });
  expect(rejectionCode(key, "createDeploy")).toBeUndefined();
  expect(rejectionCode(key, "createSite")).toBe("KEY_LIMITED_TO_VAULTS");
});
