import { screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import type { Me } from "@wcdn/client";
import { expect, it } from "vitest";
import { handlers as overview } from "@/demo/handlers/overview";
import { visitPage } from "@/demo/visit";

it("the dialog of a new vault shows what makes the same one in a shell", async () => {
  await visitPage("/files");
  await userEvent.click(screen.getByRole("button", { name: "Create vault" }));
  const dialog = within(await screen.findByRole("dialog", { name: "Create a vault" }));
  await userEvent.type(dialog.getByLabelText("Name"), "my notes");
  await userEvent.click(dialog.getByLabelText(/^Host a website/));
  expect(dialog.getByText("wcdn vaults create 'my notes' --website")).toBeTruthy();
  expect(dialog.getByText("wcdn vaults create 'my notes' --encrypted")).toBeTruthy();
});

it("the dialog of a vault shows what changes it so, once something is changed", async () => {
  await visitPage("/files?vault=talks");
  await userEvent.click(await screen.findByRole("button", { name: "Edit vault" }));
  const dialog = within(await screen.findByRole("dialog", { name: "Edit vault talks" }));
  expect(dialog.queryByText(/wcdn vaults/)).toBeNull();
  await userEvent.selectOptions(dialog.getByLabelText("Access"), "private");
  expect(dialog.getByText("wcdn vaults update talks --access private")).toBeTruthy();
});

it("converts the retention to days as it is typed", async () => {
  await visitPage("/files");
  await userEvent.click(screen.getByRole("button", { name: "Create vault" }));
  const dialog = within(await screen.findByRole("dialog"));
  await dialog.findByText("364 days (26 epochs), the server's default");
  await userEvent.type(dialog.getByLabelText(/^Retention/), "2");
  expect(dialog.getByText("28 days (2 epochs)")).toBeTruthy();
});

it.each([
  [{ defaultEpochs: 5, epochSeconds: 86_400 }, "5 days (5 epochs), the server's default"],
  [{ defaultEpochs: 5 }, "5 epochs, the server's default"],
])("shows the retention that the server reports: %o", async (defaults, expected) => {
  const { key = null } = (overview.getCaller?.({}) ?? {}) as Me;
  const getCaller = () => ({ key, ...defaults });
  await visitPage("/files", { getCaller });
  await userEvent.click(screen.getByRole("button", { name: "Create vault" }));
  await within(await screen.findByRole("dialog")).findByText(expected);
});

it("renews and batches by default, and says when files disappear without renewal", async () => {
  await visitPage("/files");
  await userEvent.click(screen.getByRole("button", { name: "Create vault" }));
  const dialog = within(await screen.findByRole("dialog"));
  await dialog.findByLabelText("Batch delay (seconds)");
  expect(dialog.getByText("wcdn vaults create NAME")).toBeTruthy();
  expect(dialog.queryByText(/^Without renewal/)).toBeNull();
  await userEvent.click(dialog.getByLabelText(/^Renew files/));
  expect(dialog.getByText("wcdn vaults create NAME --renew=false")).toBeTruthy();
  expect(dialog.getByText(/disappears within 364 days \(26 epochs\)/)).toBeTruthy();
});

it("offers repacking for a vault that renews", async () => {
  await visitPage("/files?vault=talks");
  await userEvent.click(await screen.findByRole("button", { name: "Edit vault" }));
  const dialog = within(await screen.findByRole("dialog", { name: "Edit vault talks" }));
  await userEvent.click(dialog.getByLabelText(/^Repack batches/));
  expect(dialog.getByText("wcdn vaults update talks --repack")).toBeTruthy();
});

it("edits the quota in GiB, and keeps the exact value until it is changed", async () => {
  await visitPage("/files?vault=releases");
  await userEvent.click(await screen.findByRole("button", { name: "Edit vault" }));
  const dialog = within(await screen.findByRole("dialog"));
  const quota = dialog.getByLabelText<HTMLInputElement>("Storage quota (GiB)");
  expect(quota.value).toBe("26.08");
  expect(dialog.queryByText(/wcdn vaults/)).toBeNull();
  await userEvent.clear(quota);
  await userEvent.type(quota, "1");
  expect(dialog.getByText(/--max-bytes 1073741824B$/)).toBeTruthy();
});

it("sets the batch delay of a batching vault", async () => {
  await visitPage("/files?vault=maps");
  await userEvent.click(await screen.findByRole("button", { name: "Edit vault" }));
  const dialog = within(await screen.findByRole("dialog"));
  expect(dialog.queryByText(/wcdn vaults/)).toBeNull();
  await userEvent.type(dialog.getByLabelText("Batch delay (seconds)"), "300");
  expect(dialog.getByText("wcdn vaults update maps --batch-delay 300s")).toBeTruthy();
  await userEvent.click(dialog.getByRole("button", { name: /^Save/ }));
  await screen.findByText("Yes, after 300 seconds");
});
