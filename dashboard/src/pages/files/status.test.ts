import type { Vault } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { mockFile, VAULTS } from "@/demo/fixtures";
import { filesStatus } from "./status";

const docs = VAULTS.find(({ name }) => name === "docs") as Vault;
const now = Date.now();
const soon = { endsAt: new Date(now + 3 * 86_400_000).toISOString() };

describe("the sentence of files", () => {
  it("says how much there is", () => {
    expect(filesStatus({ vaults: [docs, docs] })).toEqual({
      tone: "ok",
      summary: "2 vaults, 1,814 files, 4.47 GiB",
    });
    expect(filesStatus({ vault: docs }).summary).toBe("Vault docs: 907 files, 2.24 GiB");
    expect(filesStatus({ vaults: [] }).summary).toBe("No vaults");
  });

  it("names a vault that is nearly full", () => {
    const full = { ...docs, name: "a\u202eb", maxBytes: 2.5e9 };
    expect(filesStatus({ vaults: [docs, full] })).toMatchObject({
      tone: "warn",
      summary: "Vault a[U+202E]b is at 96.0 % of its quota",
    });
  });

  it("says what is not stored, and what ends where nobody renews it", () => {
    const files = [mockFile(1, "a", 1, soon), mockFile(2, "b", 1, { status: "failed" })];
    expect(filesStatus({ vault: docs, files }, now).summary).toBe(
      "1 file could not be stored on Walrus",
    );
    expect(filesStatus({ vault: { ...docs, renew: false }, files }, now).detail).toBe(
      "1 file expires within 14 days and auto-renew is off.",
    );
    const imported = [mockFile(1, "a", 1, { ...soon, skipsRenewal: true })];
    expect(filesStatus({ vault: docs, files: imported }, now).tone).toBe("warn");
  });
});
