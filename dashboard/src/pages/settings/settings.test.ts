import { describe, expect, it } from "vitest";
import { buildApiExample, type ExampleTask, LANGUAGES } from "./examples";
import { settingsStatus } from "./status";

const NOW = Date.parse("2026-12-22T03:12:00Z");
const key = {
  id: "4f8k2m9q1r",
  name: "ops",
  scopes: ["*"],
  networks: [],
  owners: [],
  vaults: [],
  memberOnly: false,
  endsIfNotRotated: false,
  uploadedBytes: 0,
};

describe("the sentence of settings", () => {
  it("says as whom you are here, and what ends soon", () => {
    expect(settingsStatus(key, NOW)).toMatchObject({
      tone: "ok",
      summary: "Signed in as ops with full access",
    });
    const scopes = ["pins:read", "pins:write"];
    expect(settingsStatus({ ...key, scopes }, NOW).summary).toBe("Signed in as ops with 1 scope");
    const expiresAt = "2026-12-24T03:12:00Z";
    expect(settingsStatus({ ...key, expiresAt }, NOW).detail).toBe(
      "Your API key expires in 2 days.",
    );
    const rotateAt = "2026-12-19T03:12:00Z";
    expect(settingsStatus({ ...key, rotateAt }, NOW).detail).toBe(
      "Your API key was due for rotation 3 days ago.",
    );
  });
});

describe("examples", () => {
  it("have the key in them only if it is given", () => {
    for (const [language] of LANGUAGES) {
      for (const task of ["nodes", "purge", "upload"] satisfies ExampleTask[]) {
        expect(buildApiExample(language, task, "https://control.example.com")).toContain(
          "WCDN_API_KEY",
        );
        const filled = buildApiExample(language, task, "https://control.example.com", "wcdn_x");
        expect(filled).toContain("wcdn_x");
        expect(filled).not.toContain("WCDN_API_KEY");
      }
    }
  });
});
