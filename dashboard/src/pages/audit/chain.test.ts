import { describe, expect, it } from "vitest";
import { blake3 } from "./blake3";
import { ChainVerifier, computeEntryHash } from "./chain";

/** As the test vectors of BLAKE3 have it. */
const input = (length: number) => Uint8Array.from({ length }, (_, index) => index % 251);

it("BLAKE3 is that of its test vectors", () => {
  expect(blake3(input(0))).toBe("af1349b9f5f9a1a6a0404dea36dcc9499bcb25c9adc112b7cc9a93cae41f3262");
  expect(blake3(input(1_024))).toBe(
    "42214739f095a406f3fc83deb889744ac00df831c10daa55189b5d121c855af7",
  );
  expect(blake3(input(1_025))).toBe(
    "d00278ae47eb27b34faecf67b4fe263f82d5412916c1ffd97c8cb7fb814b8444",
  );
});

/** An exported log of so many entries, with what JavaScript would write differently. */
function exported(count: number): string[] {
  const lines: string[] = [];
  let previous = "0".repeat(64);
  for (let seq = 1; seq <= count; seq += 1) {
    const detail = `{"b":1.0,"a":${seq},"note":",\\"detail\\":"}`;
    const entry = {
      seq,
      atMs: 1_000 + seq,
      class: "operation",
      action: "purge",
      outcome: "done",
      keyId: "",
      keyName: "ci",
      address: "",
      requestId: "r",
      target: 'ü,"detail":{}',
      count: 1,
    };
    const hash = computeEntryHash({ ...entry, previous }, detail);
    const begin = JSON.stringify(entry).slice(0, -1);
    lines.push(`${begin},"detail":${detail},"previous":"${previous}","hash":"${hash}"}`);
    previous = hash;
  }
  const floor = { seq: 0, hash: "0".repeat(64) };
  lines.push(JSON.stringify({ head: { seq: count, atMs: 9, hash: previous, floor } }));
  return lines;
}

function follow(lines: string[]) {
  const chain = new ChainVerifier();
  for (const line of lines) chain.verifyLine(line);
  return chain.end();
}

describe("the chain of the audit log", () => {
  it("is whole if nobody touched it", () => {
    expect(follow(exported(5))).toEqual({ first: 1, last: 5, signedAt: new Date(9) });
    expect(follow(exported(0)).last).toBe(0);
  });

  it("shows what was changed, removed, moved or cut off", () => {
    const lines = exported(5);
    const changed = lines.with(2, (lines[2] ?? "").replace('"purge"', '"pin"'));
    expect(() => follow(changed)).toThrow("Entry #3 was modified");
    expect(() => follow(lines.toSpliced(2, 1))).toThrow("Entry #4 comes directly after entry #2");
    expect(() => follow(lines.slice(1))).toThrow("The log begins at entry #2");
    expect(() => follow(lines.toSpliced(4, 1))).toThrow("The log ends at entry #4");
    expect(() => follow(lines.slice(0, 5))).toThrow("final signature is missing");
    expect(() => follow(["<html>"])).toThrow("Line 1 is not a valid audit entry");
  });
});
