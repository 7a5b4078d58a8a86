import { describe, expect, it } from "vitest";
import { parsePurgeEntry } from "./audit-entry";
import { EMPTY_FORM, hasPurgeTarget, parseIds, toPurgeRequest } from "./form-state";
import { axisMaximum } from "./table";

describe("the form of a purge", () => {
  it("takes ids however they are parted, each once", () => {
    expect(parseIds(" a\nb, c\r\n\n a ")).toEqual(["a", "b", "c"]);
  });

  it("asks only for what is chosen", () => {
    const values = { ...EMPTY_FORM, ids: "a b", vault: " site ", prefix: "img/" };
    expect(toPurgeRequest(values)).toEqual({ ids: ["a", "b"] });
    expect(toPurgeRequest({ ...values, type: "files", force: true })).toEqual({
      vault: "site",
      prefix: "img/",
      force: true,
    });
    expect(toPurgeRequest({ ...values, type: "all" })).toEqual({ all: true });
  });

  it("omits blank filters, and confirms nothing in their place", () => {
    const files = { ...EMPTY_FORM, type: "files" as const };
    expect(toPurgeRequest({ ...files, vault: "a" })).toEqual({ vault: "a" });
    expect(toPurgeRequest({ ...files, tag: "a" })).toEqual({ tag: "a" });
  });

  it("is not sent while it names nothing", () => {
    expect(hasPurgeTarget(EMPTY_FORM)).toBe(false);
    expect(hasPurgeTarget({ ...EMPTY_FORM, ids: "a", type: "files" })).toBe(false);
    expect(hasPurgeTarget({ ...EMPTY_FORM, tag: "old", type: "files" })).toBe(true);
  });
});

describe("what the audit log has of a purge", () => {
  it("is said in words, and nothing is made up", () => {
    expect(parsePurgeEntry({ detail: { all: true, change: "chg_1" } })).toMatchObject({
      targetLabel: "everything",
      change: "chg_1",
    });
    expect(parsePurgeEntry({ detail: { files: 'vault "site"' } }).targetLabel).toBe(
      'files matching vault "site"',
    );
    expect(parsePurgeEntry({ detail: { ids: "3", sampleIds: [1] }, target: "x" })).toMatchObject({
      targetLabel: "selected blobs",
      change: undefined,
      sampleIds: [],
    });
  });
});

describe("the track of a receipt", () => {
  it("ends at a round number that no node is beyond", () => {
    expect([0, 1, 31_000, 203_000, 1_000_000].map(axisMaximum)).toEqual([
      1, 1, 40_000, 250_000, 1_000_000,
    ]);
  });
});
