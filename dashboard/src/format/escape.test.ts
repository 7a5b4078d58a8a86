import { describe, expect, it } from "vitest";
import { HOSTILE_STRINGS } from "@/demo/hostile";
import { escapeInvisible, formatInlineName } from "./escape";
import { shellQuote, wcdnCommand, wcdnCommandWithIds } from "./shell";

describe("text that others wrote", () => {
  it("cannot be read backwards, nor have parts that are not seen", () => {
    expect(escapeInvisible("invoice\u202efdp.exe")).toBe("invoice[U+202E]fdp.exe");
    expect(escapeInvisible("a\nb\u200b")).toBe("a[U+000A]b[U+200B]");
    expect(escapeInvisible("pay\u200dpal")).toBe("pay[U+200D]pal");
    expect(escapeInvisible('<b>"חוזה".pdf</b>')).toBe('<b>"חוזה".pdf</b>');
  });

  it("keeps what joins letters and emoji that need it", () => {
    for (const text of ["می\u200cخواهم", "क्\u200dष", "👩🏽\u200d💻", "❤\ufe0f"]) {
      expect(escapeInvisible(text)).toBe(text);
    }
  });
});

describe("a name in a sentence", () => {
  it("is no longer than a line, and turns nothing around", () => {
    expect(formatInlineName("ci")).toBe("ci");
    expect([...formatInlineName(HOSTILE_STRINGS.long)].length).toBeLessThan(41);
    expect(formatInlineName("a\u202eb")).toBe("a[U+202E]b");
    expect(formatInlineName("ש")).toBe("\u2068ש\u2069");
  });
});

it("a word of a command line is one, whatever is in it", () => {
  expect(shellQuote("https://a.example/photos/2026")).toBe("https://a.example/photos/2026");
  expect(shellQuote("it's; rm -rf $HOME")).toBe("'it'\\''s; rm -rf $HOME'");
  for (const word of ["--force", "~root", ""]) expect(shellQuote(word)).toBe(`'${word}'`);
});

it("a command line says what was asked for, and takes no name for an option", () => {
  const note = { note: "front page", wait: true, force: false, region: undefined };
  expect(wcdnCommand("pin", ["a"], note)).toBe("wcdn pin a --note 'front page' --wait");
  expect(wcdnCommand("hooks create", ["--all"], { force: true })).toBe(
    "wcdn hooks create --force -- '--all'",
  );
  expect(wcdnCommand("keys revoke", ["ci"], { reason: "-x" })).toBe(
    "wcdn keys revoke ci --reason='-x'",
  );
  expect(wcdnCommand("keys set", ["ci"], { vault: ["a", "b"] })).toBe(
    "wcdn keys set ci --vault a --vault b",
  );
  expect(wcdnCommandWithIds("purge", ["a", "b", "c", "d"])).toBe("wcdn purge --from-file FILE");
});
