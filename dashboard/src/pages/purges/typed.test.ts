import { describe, expect, it } from "vitest";
import { askedOf } from "./asked";
import { scale } from "./table";
import { EMPTY, idsOf, isFilled, wanted } from "./typed";

describe("the form of a purge", () => {
  it("takes ids however they are parted, each once", () => {
    expect(idsOf(" a\nb, c\r\n\n a ")).toEqual(["a", "b", "c"]);
  });

  it("asks only for what is chosen", () => {
    const typed = { ...EMPTY, ids: "a b", vault: " site ", prefix: "img/" };
    expect(wanted(typed)).toEqual({ ids: ["a", "b"] });
    expect(wanted({ ...typed, of: "files", force: true })).toEqual({
      vault: "site",
      prefix: "img/",
      force: true,
    });
    expect(wanted({ ...typed, of: "all" })).toEqual({ all: true });
  });

  it("is not sent while it names nothing", () => {
    expect(isFilled(EMPTY)).toBe(false);
    expect(isFilled({ ...EMPTY, ids: "a", of: "files" })).toBe(false);
    expect(isFilled({ ...EMPTY, tag: "old", of: "files" })).toBe(true);
  });
});

describe("what the audit log has of a purge", () => {
  it("is said in words, and nothing is made up", () => {
    expect(askedOf({ detail: { all: true, change: "chg_1" } })).toMatchObject({
      what: "everything",
      change: "chg_1",
    });
    expect(askedOf({ detail: { files: 'vault "site"' } }).what).toBe('files matching vault "site"');
    expect(askedOf({ detail: { ids: "3", some: [1] }, target: "x" })).toMatchObject({
      what: "selected blobs",
      change: undefined,
      some: [],
    });
  });
});

describe("the track of a receipt", () => {
  it("ends at a round number that no node is beyond", () => {
    expect([0, 1, 31_000, 203_000, 1_000_000].map(scale)).toEqual([
      1, 1, 40_000, 250_000, 1_000_000,
    ]);
  });
});
