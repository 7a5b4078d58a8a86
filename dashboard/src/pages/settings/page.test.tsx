import { screen } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it } from "vitest";
import { visitPage } from "@/demo/visit";

it("settings put the caller's key into an example only when they are asked to", async () => {
  const { container } = await visitPage("/settings");
  expect(container.textContent).not.toContain("wcdn_demo");
  await userEvent.click(screen.getByRole("button", { name: "Insert my API key" }));
  expect(container.textContent).toContain("wcdn_demo");
  await userEvent.click(screen.getByRole("button", { name: "Hide my API key" }));
  expect(container.textContent).not.toContain("wcdn_demo");
});
