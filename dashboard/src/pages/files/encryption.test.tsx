import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { MockApiError } from "@/demo/control-plane";
import { mockFile } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));
const checkbox = () => screen.getByLabelText<HTMLInputElement>(/^Server-side encryption/);

const file = mockFile(1, "a.webm", 1, { vault: "talks", serverSideEncryption: true });
const handlers = { listFiles: () => ({ items: [file] }), getFile: () => file };

it("preselects encryption for a private vault, and explains a missing master key", async () => {
  const createVault = vi.fn((_: { body: object }) => {
    throw new MockApiError(503, "MASTER_KEY_UNAVAILABLE", "no master key");
  });
  await visitPage("/files", { createVault });
  await press("Create vault");
  await userEvent.type(await screen.findByLabelText("Name"), "notes");
  expect(checkbox().checked).toBe(false);
  await userEvent.selectOptions(screen.getByLabelText("Access"), "private");
  await userEvent.click(
    within(await screen.findByRole("dialog")).getByRole("button", { name: "Create vault" }),
  );
  await screen.findByText(/^Encryption needs a master key/);
  expect(createVault.mock.lastCall?.[0].body).toMatchObject({ serverSideEncryption: true });

  await userEvent.click(checkbox());
  await userEvent.selectOptions(screen.getByLabelText("Access"), "key");
  await userEvent.click(
    within(await screen.findByRole("dialog")).getByRole("button", { name: "Create vault" }),
  );
  await waitFor(() =>
    expect(createVault.mock.lastCall?.[0].body).not.toHaveProperty("serverSideEncryption"),
  );
});

it("enables encryption permanently, and counts the files that remain in plain text", async () => {
  await visitPage("/files?vault=talks");
  await press("Edit vault");
  await userEvent.click(checkbox());
  screen.getByText("wcdn vaults update talks --server-side-encryption");
  await press("Save changes");
  await screen.findByText(/^38 files have a version in plain text/);
  await press("Edit vault");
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
