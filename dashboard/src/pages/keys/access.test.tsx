import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import { handlers } from "@/demo/handlers/keys";
import { visitPage } from "@/demo/visit";

const button = (name: string) => screen.findByRole<HTMLButtonElement>("button", { name });
const press = async (name: string) => userEvent.click(await button(name));

async function startKey() {
  const createKey = vi.fn(handlers.createKey);
  await visitPage("/keys", { createKey });
  await press("Create API key");
  await userEvent.type(screen.getByLabelText("Name"), "bob");
  await userEvent.click(screen.getByLabelText(/^files:read/));
  return createKey;
}

it("creates a key for an existing tenant, and none without a choice", async () => {
  const createKey = await startKey();
  expect((await button("Create key")).disabled).toBe(true);
  await screen.findByRole("option", { name: "acme" });
  expect(screen.queryByRole("option", { name: "ops" })).toBeNull();
  await userEvent.selectOptions(screen.getByRole("combobox", { name: "Tenants" }), "acme");
  screen.getByText("wcdn keys create bob --scope files:read --tenant acme");
  await press("Create key");
  await screen.findByRole("dialog", { name: "Secret for API key bob" });
  expect(createKey.mock.lastCall?.[0].body).toMatchObject({ owners: ["acme"], vaults: [] });
  expect(createKey.mock.lastCall?.[0].body).not.toHaveProperty("allTenants");
});

it("opens every tenant only when that is chosen", async () => {
  const createKey = await startKey();
  await press("All tenants");
  screen.getByText("The key can access every vault and site of every tenant.");
  screen.getByText("wcdn keys create bob --scope files:read --all-tenants");
  await press("Create key");
  await screen.findByRole("dialog", { name: "Secret for API key bob" });
  expect(createKey.mock.lastCall?.[0].body).toMatchObject({ allTenants: true, owners: [] });
});

it("shows that a vault adds to a tenant, and cannot save a key without either", async () => {
  const updateKey = vi.fn(handlers.updateKey);
  await visitPage("/keys?id=80zvfasma4", { updateKey });
  await handlers.updateKey?.({ id: "80zvfasma4", ifMatch: "*", body: { owners: ["acme"] } });
  await press("Edit key");
  const dialog = within(await screen.findByRole("dialog", { name: "Edit API key ci-deploy" }));
  await userEvent.type(dialog.getByLabelText("Vaults"), "talks{Enter}");
  dialog.getByText(/can access all vaults of tenant acme, vault talks, and any vault/);
  await press("Remove acme");
  await press("Remove talks");
  expect((await button("Save key")).disabled).toBe(true);
  await userEvent.type(dialog.getByLabelText("Vaults"), "talks{Enter}");
  await press("Save key");
  await waitFor(() => expect(updateKey).toHaveBeenCalledOnce());
  expect(updateKey.mock.lastCall?.[0].body).toEqual({ owners: [], vaults: ["talks"] });
});
