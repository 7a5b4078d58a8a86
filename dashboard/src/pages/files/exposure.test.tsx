import { screen } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { mockFile, VAULTS } from "@/demo/fixtures";
import { handlers } from "@/demo/handlers/files";
import { visitPage } from "@/demo/visit";

const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));
const choose = async (label: string, option: string) =>
  userEvent.selectOptions(await screen.findByRole("combobox", { name: label }), option);

const talk = mockFile(16, "2026/opening.webm", 1, { vault: "talks", vaultId: "vlt_talks" });

it("warns before it creates a public vault", async () => {
  await visitPage("/files");
  await press("Create vault");
  expect(screen.queryByText(/^Anyone can download/)).toBeNull();
  await choose("Access", "public");
  screen.getByText(/^Anyone can download .* in plain text/);
});

it("warns before an edit makes files public or breaks signed URLs", async () => {
  await visitPage("/files?vault=talks");
  await press("Edit vault");
  await choose("Access", "public");
  screen.getByText(/^This makes 38 files public.* in plain text/);
  expect(screen.queryByText(/^Renaming the vault/)).toBeNull();
  await userEvent.type(screen.getByLabelText("Name"), "2");
  screen.getByText(/^Renaming the vault breaks .* signed URLs/);
});

it("warns before Edit file moves a file into a public vault", async () => {
  await visitPage(`/files?vault=talks&id=${talk.id}`);
  await press("Edit file");
  await screen.findByRole("option", { name: "docs (public)" });
  expect(screen.queryByText(/^This makes/)).toBeNull();
  await choose("Vault", "docs (public)");
  screen.getByText(/^This makes 1 file public/);
});

it("warns before a move into a public vault, and skips a file that has moved since", async () => {
  const updateFile = vi.fn(handlers.updateFile);
  await visitPage("/files?vault=talks&flat=yes", { updateFile });
  await userEvent.click(await screen.findByRole("checkbox", { name: "Select" }));
  await press("Move");
  await choose("Destination vault", "docs (public)");
  screen.getByText(/^This makes 1 file public/);
  await handlers.updateFile?.({ id: talk.id, ifMatch: "*", body: { name: "secret.webm" } });
  await press("Move files");
  await screen.findAllByText(/renamed or moved after it was listed/);
  expect(updateFile).not.toHaveBeenCalled();
});

it("warns that a move into a private vault does not encrypt a stored file", async () => {
  await visitPage("/files?vault=releases&flat=yes");
  const [first] = await screen.findAllByRole("checkbox", { name: "Select" });
  await userEvent.click(first as HTMLElement);
  await press("Move");
  expect(screen.queryByText(/^Moving a file does not encrypt/)).toBeNull();
  await choose("Destination vault", "talks");
  screen.getByText(/^Moving a file does not encrypt/);
});

it("offers no expiry for a signed URL of a public vault", async () => {
  await visitPage("/files?vault=releases");
  await press("Create signed URL");
  await screen.findByText(/^Signed URLs of a public vault do not expire/);
  expect(screen.queryByText(/Expires after|--expires/)).toBeNull();
});

it("shows no expiry if the vault became public after it was listed", async () => {
  const items = VAULTS.map((vault) => ({ ...vault, access: "private" }));
  await visitPage("/files?vault=releases", { listVaults: () => ({ items }) });
  await press("Create signed URL");
  await userEvent.click(screen.getByLabelText(/^Grant access to every file/));
  await press("Create URL");
  await screen.findByText(/^Signed URLs of a public vault do not expire/);
  expect(screen.queryByText(/Valid until/)).toBeNull();
});
