import { describe, expect, it } from "vitest";
import { parsePurgeEntry } from "./audit-entry";
import { EMPTY_FORM, hasSelection, parseIds, toInvalidation } from "./form-state";
import { axisMaximum } from "./table";

describe("the form of a purge", () => {
  it("takes ids however they are parted, each once", () => {
    expect(parseIds(" a\nb, c\r\n\n a ")).toEqual(["a", "b", "c"]);
  });

  it("asks only for what is chosen", () => {
    const typed = { ...EMPTY_FORM, ids: "a b", vault: " site ", prefix: "img/" };
    expect(toInvalidation(typed)).toEqual({ ids: ["a", "b"] });
    expect(toInvalidation({ ...typed, of: "files", force: true })).toEqual({
      vault: "site",
      prefix: "img/",
      force: true,
    });
    expect(toInvalidation({ ...typed, of: "all" })).toEqual({ all: true });
  });

  it("is not sent while it names nothing", () => {
    expect(hasSelection(EMPTY_FORM)).toBe(false);
    expect(hasSelection({ ...EMPTY_FORM, ids: "a", of: "files" })).toBe(false);
    expect(hasSelection({ ...EMPTY_FORM, tag: "old", of: "files" })).toBe(true);
  });
});

describe("what the audit log has of a purge", () => {
  it("is said in words, and nothing is made up", () => {
    expect(parsePurgeEntry({ detail: { all: true, change: "chg_1" } })).toMatchObject({
      what: "everything",
      change: "chg_1",
    });
    expect(parsePurgeEntry({ detail: { files: 'vault "site"' } }).what).toBe(
      'files matching vault "site"',
    );
    expect(parsePurgeEntry({ detail: { ids: "3", some: [1] }, target: "x" })).toMatchObject({
      what: "selected blobs",
      change: undefined,
      some: [],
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
