import { expect, it } from "vitest";
import page from "../../index.html?raw";
import { words } from "./words";

it("the skeleton of a page says what the page says", () => {
  const { body } = new DOMParser().parseFromString(page, "text/html");
  const skeleton = body.querySelector("#skeleton");
  const texts = [...(skeleton?.querySelectorAll("b, span, p") ?? [])].map(
    (item) => item.textContent,
  );
  const { label, hint, noKeyTitle, firstKeyHelp } = words.signIn;
  expect(texts).toEqual([
    "WCDN",
    label,
    hint,
    noKeyTitle,
    firstKeyHelp,
    "WCDN",
    words.searchPlaceholder,
  ]);
});
