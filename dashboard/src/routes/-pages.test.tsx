import { screen, waitFor } from "@testing-library/react";
import axe from "axe-core";
import { describe, expect, it } from "vitest";
import { queryClient } from "@/api/queries";
import { visitPage } from "@/demo/visit";
import { NAV_SECTIONS } from "@/shell/sections";

/** Colours are not computed without a layout. */
const rules = { "color-contrast": { enabled: false } };

describe.each([...NAV_SECTIONS.map(({ to }) => to), "/wall", "/device"])("%s", (path) => {
  it("can be used by everybody", async () => {
    const { container } = await visitPage(path);
    // axe misjudges elements that the page removes during the scan.
    await waitFor(() => expect(queryClient.isFetching()).toBe(0));
    const { violations } = await axe.run(container, { rules });
    const text = violations.map(
      ({ id, nodes }) => `${id}: ${nodes.map((item) => item.html).join("\n")}`,
    );
    expect(text).toEqual([]);
  }, 20_000);
});

it("opens a link that shows a dialog on load", async () => {
  await visitPage("/files#new-vault");
  expect(await screen.findByRole("dialog", { name: "Create a vault" })).toBeTruthy();
});
