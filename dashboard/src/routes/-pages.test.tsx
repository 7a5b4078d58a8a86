import { screen } from "@testing-library/react";
import axe from "axe-core";
import { describe, expect, it } from "vitest";
import { visit } from "@/demo/visit";
import { SECTIONS } from "@/shell/sections";

/** Colours are not computed without a layout. */
const rules = { "color-contrast": { enabled: false } };

describe.each([...SECTIONS.map(({ to }) => to), "/wall"])("%s", (path) => {
  it("can be used by everybody", async () => {
    const { container } = await visit(path);
    const { violations } = await axe.run(container, { rules });
    const text = violations.map(
      ({ id, nodes }) => `${id}: ${nodes.map((item) => item.html).join("\n")}`,
    );
    expect(text).toEqual([]);
  }, 20_000);
});

it("opens a link that shows a dialog on load", async () => {
  await visit("/files#new-vault");
  expect(await screen.findByRole("dialog", { name: "Create a vault" })).toBeTruthy();
});
