import { screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { mockFile } from "@/demo/fixtures";
import { getPageStatusText, visitPage } from "@/demo/visit";

const filterBy = (period: string) =>
  userEvent.selectOptions(screen.getByLabelText("Filter by expiry"), period);
const selectAll = async () =>
  userEvent.click(await screen.findByRole("checkbox", { name: "Select all" }));

it("filters all vaults by expiry, without the files of sites", async () => {
  const { router } = await visitPage("/files");
  await filterBy("30d");
  expect(await screen.findAllByText("Does not renew")).toHaveLength(3);
  expect(router.state.location.search).toEqual({ expires: "30d" });
  expect(getPageStatusText()).toContain("Storage ends within 30 days for 3 files");
  await filterBy("7d");
  await userEvent.click(await screen.findByRole("button", { name: "Clear filters" }));
  await screen.findByRole("table", { name: "Vaults" });
});

it("does not warn about a vault that renews", async () => {
  await visitPage("/files?vault=docs&expires=90d");
  await screen.findByText("Auto-renews");
  expect(screen.queryByText(/Auto-renew is off/)).toBeNull();
});

it("ignores an unknown period", async () => {
  await visitPage("/files?vault=releases&expires=soon");
  await screen.findByLabelText("Flat list");
  await screen.findByRole("link", { name: "2026-12/" });
});

it.each(["", "&flat=yes"])("applies a bulk action only to the filtered files%s", async (flat) => {
  const trashFiles = vi.fn(() => ({ results: [] }));
  await visitPage(`/files?vault=releases${flat}`, { trashFiles });
  await selectAll();
  await filterBy("30d");
  await waitFor(() => expect(getPageStatusText()).toContain("30 days for 3 files"));
  expect(screen.queryByRole("button", { name: "Move to trash" })).toBeNull();
  await selectAll();
  await userEvent.click(screen.getByRole("button", { name: "Move to trash" }));
  const files = [3, 4, 5].map((index) => mockFile(index, "", 0).id);
  await waitFor(() => expect(trashFiles).toHaveBeenCalledWith({ body: { files } }));
});
