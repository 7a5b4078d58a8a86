import { screen } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { MockApiError } from "@/demo/control-plane";
import { mockFile } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));
const checkbox = () => screen.getByLabelText<HTMLInputElement>(/^Server-side encryption/);

const file = mockFile(1, "a.webm", 1, { vault: "talks", serverSideEncryption: true });
const handlers = { listFiles: () => ({ items: [file] }), getFile: () => file };

it("creates a private vault by default, and explains a missing master key", async () => {
  const createVault = vi.fn((_: { body: object }) => {
    throw new MockApiError(503, "MASTER_KEY_UNAVAILABLE", "no master key");
  });
  await visitPage("/files", { createVault });
  await press("Create vault");
  await userEvent.type(await screen.findByLabelText("Name"), "notes");
  screen.getByText(/New files are encrypted before they are stored/);
  await press("Create vault");
  await screen.findByText(/^Encryption needs a master key/);
  const body = createVault.mock.lastCall?.[0].body;
  expect(body).toMatchObject({ access: "private", renew: true, batch: true });
  // A request would keep the vault encrypted after it becomes public.
  expect(body).not.toHaveProperty("serverSideEncryption");

  await userEvent.selectOptions(screen.getByLabelText("Access"), "public");
  expect(checkbox().checked).toBe(false);
  await userEvent.click(checkbox());
  screen.getByText("wcdn vaults create notes --access public --server-side-encryption");
});

it("enables encryption permanently, and counts the files that remain in plain text", async () => {
  await visitPage("/files?vault=releases");
  await press("Edit vault");
  await screen.findByLabelText("Access");
  await userEvent.click(checkbox());
  screen.getByText("wcdn vaults update releases --server-side-encryption");
  await press("Save changes");
  await screen.findByText(/^18 files have a version in plain text/);
  await press("Edit vault");
  await screen.findByLabelText("Access");
  expect(checkbox().disabled).toBe(true);
});

it.each([
  [`/files?vault=talks&id=${file.id}`, /^Server-side$/],
  [`/explorer?id=${file.id}`, /returns only ciphertext/],
])("offers no blob URL for an encrypted file at %s", async (path, label) => {
  const { container } = await visitPage(path, handlers);
  await screen.findByText(label);
  expect(container.querySelector(`a[href$="/cdn/${file.blobId}"]`)).toBeNull();
  expect(screen.queryByText(/public on Walrus until its storage expires/)).toBeNull();
});

it("copies only signed and named URLs of an encrypted file", async () => {
  await visitPage("/files?vault=talks", handlers);
  await userEvent.click(await screen.findByRole("checkbox", { name: "Select" }));
  await press("Copy URLs");
  await screen.findByRole("menuitem", { name: /^Signed URL/ });
  expect(screen.queryByRole("menuitem", { name: /blob ID/ })).toBeNull();
});

it("explains what remains after an encrypted file is deleted", async () => {
  await visitPage("/files?vault=talks", handlers);
  await userEvent.click(await screen.findByRole("checkbox", { name: "Select" }));
  await press("Delete");
  await screen.findByText(/keys .* are destroyed.* ciphertext and its size stay on Walrus/);
});
