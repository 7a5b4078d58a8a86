import type { AuditEntry } from "@wcdn/client";
import { expect, it } from "vitest";
import { collectTargetNamesById, describeTarget } from "./target";

const BLOB = "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8";

const entry = (action: string, target: string, detail: AuditEntry["detail"] = {}): AuditEntry => ({
  seq: 1,
  class: "operation",
  outcome: "done",
  count: 1,
  hash: "",
  previous: "",
  action,
  target,
  detail,
});

it.each([
  [entry("key.rotate", "80zvfasma4", { name: "ci" }), "ci"],
  [entry("vault.create", "vlt_1", { name: "docs", after: {} }), "docs"],
  [entry("file.upload", "fil_1", { vault: "docs", name: "a.txt" }), "docs/a.txt"],
  [entry("file.update", "fil_1", { after: { vault: "docs", name: "b.txt" } }), "docs/b.txt"],
  [entry("webhook.update", "whk_1", { after: { name: "cms" } }), "cms"],
  [entry("site.rollback", "vlt_1", { site: "blog" }), "blog"],
  [entry("domain.add", "vlt_1", { site: "blog", host: "a.example" }), "a.example (blog)"],
  [entry("alert.end", "alr_1", { rule: "node-lost", subject: "eu" }), "node-lost: eu"],
  [entry("silence.create", "sil_1", { rule: "", subject: "" }), "All alerts"],
  [entry("alert_rule.set", "slow"), "slow"],
  [entry("purge", "chg_1", { all: true }), "Entire cache"],
  [entry("purge", "chg_1", { ids: 40, first: "chg_1", last: "chg_9" }), "40 blobs"],
  [entry("origins", "chg_1"), "Origin pool"],
  [{ ...entry("pin", "SCOPE_MISSING"), outcome: "refused" }, "Reason: SCOPE_MISSING"],
])("names the target from the entry itself (%#)", (entry, text) => {
  expect(describeTarget(entry)).toEqual({ text });
});

it.each([
  [entry("block", "chg_1", { ids: 3, some: [BLOB] }), { lookup: BLOB, others: 2 }],
  [entry("file.serve", "", { files: 1, some: [BLOB] }), { lookup: BLOB }],
  [entry("file.delete", "chg_1", { files: 1, some: ["fil_1"] }), { lookup: "fil_1" }],
  [entry("file.delete", "chg_1", { vault: "vlt_1" }), { lookup: "vlt_1" }],
  [entry("member.set", "vlt_1", { name: "press" }), { lookup: "vlt_1" }],
])("looks up the object that the action applied to (%#)", (entry, expected) => {
  expect(describeTarget(entry)).toEqual({ text: expected.lookup, ...expected });
});

it("remembers the latest recorded name of an ID", () => {
  const renamed = entry("vault.update", "vlt_1", { name: "new" });
  const created = entry("vault.create", "vlt_1", { name: "old" });
  expect(collectTargetNamesById([renamed, created]).get("vlt_1")).toBe("new");
});
