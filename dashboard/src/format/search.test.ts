import { expect, it } from "vitest";
import { parseSearch, stringifySearch } from "./search";

const JSON_LIKE = ["2024", "1.10", "1e3", "-0", "9007199254740993", "true", "null"];

it.each(JSON_LIKE)("keeps the search parameter %s as text, without quotes", (vault) => {
  expect(parseSearch(`?vault=${vault}`)).toEqual({ vault });
  expect(stringifySearch({ vault })).toBe(`?vault=${vault}`);
});

it("reads the quoted values of saved links", () => {
  expect(parseSearch("?vault=%222024%22&q=%22cat")).toEqual({ vault: "2024", q: '"cat' });
});

it("omits undefined search parameters", () => {
  expect(stringifySearch({ id: undefined })).toBe("");
  expect(stringifySearch({ id: undefined, q: "a b" })).toBe("?q=a+b");
});

it("reads back any text that it writes to a query string", () => {
  const parts = ["", '"', '\\"', "\\", "1", "[]", "{}", " ", "\n", "+", "%22", "&q=", "#", "é"];
  const texts = parts.flatMap((a) => parts.flatMap((b) => parts.map((c) => a + b + c)));
  expect(texts.map((q) => parseSearch(stringifySearch({ q })).q)).toEqual(texts);
});
