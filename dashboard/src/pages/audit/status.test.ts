import type { AuditEntry } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { diffFields } from "./difference";
import { parseAuditSearch, toAuditParams } from "./filter";
import { auditStatus } from "./status";

const NOW = new Date("2026-12-22T03:12:00Z");
const entry = (seq: number, more: Partial<AuditEntry> = {}): AuditEntry => ({
  seq,
  at: "2026-12-22T03:10:00Z",
  class: "operation",
  action: "purge",
  outcome: "done",
  count: 1,
  detail: {},
  hash: `h${seq}`,
  previous: `h${seq - 1}`,
  ...more,
});
const all = { isFiltered: false, hasMore: false };

describe("the sentence of the audit log", () => {
  it("names the latest entry, and how far entries hang together", () => {
    const entries = [entry(1_842), entry(1_841), entry(1_840)];
    expect(auditStatus({ ...all, entries }, NOW)).toEqual({
      tone: "ok",
      summary: "Latest entry #1,842, 2 minutes ago",
      detail: "Entries #1,840 to #1,842 are loaded, and their hash chain has no gaps.",
    });
    expect(auditStatus({ ...all, entries, verified: 1_842 }, NOW).detail).toBe(
      "Verified up to entry #1,842.",
    );
  });

  it("says first that an entry is gone or another one", () => {
    expect(auditStatus({ ...all, entries: [entry(9), entry(7)] }).summary).toContain(
      "#9 comes directly after entry #7",
    );
    const replaced = [entry(9), entry(8, { hash: "other" })];
    expect(auditStatus({ ...all, entries: replaced }).tone).toBe("bad");
  });

  it("counts what a filter leaves, which has gaps", () => {
    const entries = [entry(9), entry(4, { outcome: "refused" })];
    expect(auditStatus({ entries, isFiltered: true, hasMore: false })).toEqual({
      tone: "ok",
      summary: "2 matching entries",
      detail: "1 entry records a rejected or failed action.",
    });
  });
});

describe("the filter", () => {
  it("is asked for as the API takes it, with the last day as a whole", () => {
    const search = parseAuditSearch({
      key: "ci",
      class: "all",
      from: "2026-12-30",
      until: "2026-12-31",
    });
    expect(toAuditParams(search, "utc")).toEqual({
      key: "ci",
      from: "2026-12-30T00:00:00.000Z",
      until: "2027-01-01T00:00:00.000Z",
    });
    expect(toAuditParams({ from: "yesterday" }, "utc")).toEqual({});
  });
});

describe("before and after", () => {
  it("differ in what was removed and what was added", () => {
    const before = { scopes: ["cache:purge", "pins:read"], perMinute: 0, expiresAtMs: 0 };
    const after = { scopes: ["cache:purge", "<b>"], perMinute: null, expiresAtMs: 86_400_000 };
    expect(diffFields(before, after)).toEqual([
      { field: "scopes", removed: ["pins:read"], added: ["<b>"] },
      { field: "expiresAtMs", removed: [], added: ["1970-01-02T00:00:00.000Z"] },
    ]);
    expect(diffFields(null, "nonsense")).toEqual([]);
  });
});
