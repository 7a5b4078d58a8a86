import { screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it } from "vitest";
import { mockFile } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

it.each(["/files", "/uploads"])("%s omits the vaults of sites", async (path) => {
  await visitPage(path);
  await screen.findByText("talks");
  expect(screen.queryByText("site-blog")).toBeNull();
});

it("does not offer a site's vault as the destination of a move", async () => {
  await visitPage("/files?vault=docs");
  await userEvent.click(await screen.findByRole("checkbox", { name: "Select all" }));
  await userEvent.click(screen.getByRole("button", { name: "Move" }));
  const dialog = within(await screen.findByRole("dialog"));
  await dialog.findByRole("option", { name: "talks" });
  expect(dialog.queryByRole("option", { name: "site-blog" })).toBeNull();
});

it.each([
  "/files?vault=site-blog",
  `/files?id=${mockFile(18, "", 0).id}`,
  "/uploads?vault=vlt_blog",
])("%s points to the site's page", async (path) => {
  await visitPage(path);
  const link = await screen.findByRole("link", { name: "Manage site" });
  expect(link.getAttribute("href")).toBe("/sites?site=blog");
});
