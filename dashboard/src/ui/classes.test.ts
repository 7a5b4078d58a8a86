import { extendTailwindMerge } from "tailwind-merge";
import { expect, it } from "vitest";
import { cn } from "./classes";

/** Knows all of Tailwind, and takes a tenth of a second of a phone to get ready. */
const merge = extendTailwindMerge({
  extend: {
    theme: { text: ["2xs", "md"], spacing: ["row", "control"], shadow: ["pop", "dialog"] },
  },
});

const SOURCES = import.meta.glob<string>("../**/*.tsx", {
  query: "?raw",
  import: "default",
  eager: true,
});

/** One of each kind that pages have: "w-20" stands for "w-16", too. */
function kinds(): string[] {
  const kinds = new Map<string, string>();
  for (const [, text = ""] of Object.values(SOURCES).flatMap((item) => [
    ...item.matchAll(/"([^"\n]*)"/g),
  ])) {
    for (const name of text.split(/\s+/)) {
      const isLoaded = name !== "" && merge(`${name} ${name}`) === name;
      const hasCondition = /^[^[]*:/.test(name);
      if (isLoaded && !hasCondition) kinds.set(name.replace(/\[.+\]|[\d./]+/g, "0"), name);
    }
  }
  return [...kinds.values()];
}

/** It overlooks that what is clamped hides what is beyond its sides. */
const IGNORED_PAIRS = /^overflow-[xy]-\w+ line-clamp-/;

it("of two classes that pages have, the later one wins where both set the same", () => {
  const all = kinds();
  const validationErrors = all.flatMap((first) =>
    all
      .filter((second) => first !== second && cn(first, second) !== merge(first, second))
      .map((second) => `${first} ${second}`)
      .filter((both) => !IGNORED_PAIRS.test(both)),
  );
  expect(all.length).toBeGreaterThan(200);
  expect(validationErrors).toEqual([]);
});

it("a condition is a place of its own", () => {
  expect(cn("p-2 max-sm:p-1", false, "max-sm:px-3 p-4")).toBe("max-sm:p-1 max-sm:px-3 p-4");
  expect(cn("px-2", "pl-1 pr-1")).toBe("pl-1 pr-1");
  expect(cn("[&>svg]:w-2 w-2!", "[&>svg]:size-3 w-3")).toBe("w-2! [&>svg]:size-3 w-3");
});
