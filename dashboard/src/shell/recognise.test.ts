import { describe, expect, it } from "vitest";
import { recogniseInput } from "./recognise";

const BLOB = "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8";

describe("what was pasted", () => {
  it("is known by its looks", () => {
    expect(recogniseInput(` ${BLOB}\n`)).toMatchObject({ kind: "blob", to: "/explorer" });
    expect(
      recogniseInput("bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi")?.kind,
    ).toBe("CID");
    expect(recogniseInput("chg_06h1m438dp3rqpac6ztgkdt5")).toMatchObject({ to: "/purges" });
    expect(recogniseInput("tfgzfh0k3m5p7r9tvx2ah4d1")?.search).toEqual({
      requestId: "tfgzfh0k3m5p7r9tvx2ah4d1",
    });
  });

  it("may be an address of an edge or of an aggregator", () => {
    expect(recogniseInput(`https://eu.example.com/cdn/${BLOB}?x=1`)?.id).toBe(BLOB);
    expect(recogniseInput(`https://aggregator.example.com/v1/blobs/${BLOB}`)?.id).toBe(BLOB);
    const nameMatches = { to: "/files", search: { vault: "my photos", q: "trip/a cat.jpg" } };
    expect(
      recogniseInput("http://127.0.0.1:4510/cdn/n/my%20photos/trip/a%20cat.jpg"),
    ).toMatchObject(nameMatches);
    expect(
      recogniseInput("http://127.0.0.1:4510/cdn/l/179~1~f~2C/my%20photos/trip/a%20cat.jpg"),
    ).toMatchObject(nameMatches);
  });

  it("may be a decimal blob ID, which is converted", () => {
    const decimal =
      "115266429928251495341554418733506437537355316002977678939293217155078572499932";
    const id = "3GPQL3HZNnFhN_F7l5Aa-X1VOtAKwIsg9zuWk8R81v4";
    expect(recogniseInput(decimal)).toMatchObject({ kind: "blob", search: { id } });
    expect(recogniseInput(`https://eu.example.com/cdn/${decimal}`)?.id).toBe(id);
  });

  it("is anything else otherwise", () => {
    for (const text of [
      "",
      "cat.jpg",
      "2027",
      "1".repeat(64),
      "9".repeat(78),
      `115266429928251${"0".repeat(63)}`,
      "eu-west-1",
      "https://example.com/",
      "https://x/%ff",
      `${BLOB}x`,
    ]) {
      expect(recogniseInput(text), text).toBeUndefined();
    }
  });
});
