import { describe, expect, it } from "vitest";
import { draftFromKey, EMPTY_DRAFT, keyFromDraft, parseSize, patchFromDraft } from "./draft";

describe("a new key", () => {
  it("has what the form says, and no limits that nobody set", () => {
    const draft = {
      ...EMPTY_DRAFT,
      name: " ci ",
      scopes: ["cache:purge"],
      expiryDays: "30",
      maxFile: "50 MB",
    };
    const { key, problems } = keyFromDraft(draft, Date.parse("2026-12-01T00:00:00Z"));
    expect(problems).toEqual({});
    expect(key).toMatchObject({
      name: "ci",
      scopes: ["cache:purge"],
      expiresAt: "2026-12-31T00:00:00.000Z",
      maxFile: 50_000_000,
      maxBytes: null,
      perMinute: null,
    });
  });

  it("ends by its rotation or by a date, not by both", () => {
    const draft = {
      ...EMPTY_DRAFT,
      expiryDays: "30",
      rotationDays: "90",
      expireIfNotRotated: true,
    };
    expect(keyFromDraft(draft).key).toMatchObject({ expiresAt: null, endsIfNotRotated: true });
    expect(keyFromDraft({ ...draft, rotationDays: "" }).key.endsIfNotRotated).toBe(false);
  });

  it("names the fields that make no sense", () => {
    const draft = { ...EMPTY_DRAFT, perMinute: "-4", maxFile: "much", maxBytes: "0 GB" };
    expect(Object.keys(keyFromDraft(draft).problems)).toEqual(["perMinute", "maxFile", "maxBytes"]);
    for (const text of ["1.5gb", "1500 MB"]) expect(parseSize(text)).toBe(1_500_000_000);
    for (const text of ["1000 MiB", "1,000mib"]) expect(parseSize(text)).toBe(1_000 * 2 ** 20);
    for (const text of ["", "5", "1,5 GB", "5 iB", "1.2.3 MB", "9999999 PB"])
      expect(parseSize(text)).toBeUndefined();
  });
});

describe("a key that is changed", () => {
  it("keeps what nobody touched, to the last digit", () => {
    const before = draftFromKey({
      id: "80zvfasma4",
      name: "ci",
      scopes: ["files:upload"],
      networks: [],
      owners: [],
      vaults: ["site"],
      memberOnly: false,
      endsIfNotRotated: false,
      uploadedBytes: 0,
      maxFile: 48_234_567,
    });
    expect(before).toMatchObject({ maxFile: "46 MiB", isAll: false, perMinute: "" });
    expect(patchFromDraft({ ...before, vaults: ["site"] }, before).patch).toEqual({});
    expect(patchFromDraft({ ...before, vaults: [] }, before).patch).toEqual({ vaults: [] });
    expect(patchFromDraft({ ...before, allTenants: true }, before).patch).toEqual({
      allTenants: true,
      vaults: [],
    });
    expect(patchFromDraft({ ...before, isAll: true, maxFile: "" }, before).patch).toEqual({
      maxFile: null,
      scopes: ["*"],
    });
  });
});
