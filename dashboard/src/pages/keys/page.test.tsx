import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { MockApiError } from "@/demo/control-plane";
import { mockCaller } from "@/demo/fixtures";
import { handlers } from "@/demo/handlers/keys";
import { visitPage } from "@/demo/visit";

const press = async (name: string | RegExp) =>
  userEvent.click(await screen.findByRole("button", { name }));

describe("the page of keys", () => {
  it("shows the text of a new key until somebody says that it is stored", async () => {
    await visitPage("/keys");
    await press("Create API key");
    await userEvent.type(screen.getByLabelText("Name"), "nightly");
    await userEvent.click(screen.getByLabelText("pins:write Pin and unpin blobs"));
    expect(screen.getByLabelText<HTMLInputElement>("pins:read View pins").disabled).toBe(true);
    await press("All tenants");
    await press("Create key");
    const secretText = await screen.findByRole("dialog", { name: "Secret for API key nightly" });
    expect(within(secretText).getByText(/^wcdn_/)).toBeTruthy();
    await userEvent.keyboard("{Escape}");
    expect(within(secretText).getByText(/^wcdn_/)).toBeTruthy();
    await press("I have stored it");
    await waitFor(() => expect(screen.queryByText(/^wcdn_/)).toBeNull());
  });

  it("says what ends with a key, and names those that go on", async () => {
    await visitPage("/keys?id=80zvfasma4");
    await press("Revoke key");
    const question = await screen.findByRole("dialog", { name: "Revoke API key ci-deploy?" });
    const stops = await within(question).findByRole("list", { name: "Stops with the key" });
    expect(stops.textContent).toBe('Purge hook "cms"');
    expect(question.textContent).toContain("wcdn keys delete w1e6d3f8zs");
    await userEvent.click(within(question).getByRole("button", { name: "Revoke key" }));
    await screen.findByRole("list", { name: "Stopped with the key" });
    expect(screen.getByRole("list", { name: /^Stays valid/ }).textContent).toContain("old-laptop");
    await userEvent.selectOptions(screen.getByLabelText(/^Transfer webhooks/), "4f8k2m9q1r");
    await press("Transfer");
    await waitFor(() => expect(screen.queryByText("Stopped with the key")).toBeNull());
  });

  it("revokes a key only after its transfer succeeds", async () => {
    const transferKey = vi.fn(() => ({ webhooks: [], disabledWebhooks: [], hooks: ["cms"] }));
    transferKey.mockImplementationOnce(() => {
      throw new MockApiError(403, "BEYOND_CALLER", "the target key outlives your key");
    });
    const revokeKey = vi.fn(handlers.revokeKey);
    await visitPage("/keys?id=80zvfasma4", { transferKey, revokeKey });
    await press("Revoke key");
    await userEvent.selectOptions(await screen.findByLabelText(/^Transfer webhooks/), "4f8k2m9q1r");
    const dialog = screen.getByRole("dialog", { name: "Revoke API key ci-deploy?" });
    const confirm = within(dialog).getByRole<HTMLButtonElement>("button", { name: "Revoke key" });
    await userEvent.click(confirm);
    await screen.findAllByText(/^Could not transfer/);
    await waitFor(() => expect(confirm.disabled).toBe(false));
    expect(revokeKey).not.toHaveBeenCalled();
    await userEvent.click(confirm);
    await waitFor(() => expect(revokeKey).toHaveBeenCalledOnce());
  });

  it("lists restrictions, and selects the scopes of a role", async () => {
    const keyRoles = [{ name: "ci", description: "Deploy", scopes: ["sites:deploy"] }];
    await visitPage("/keys", { getCaller: () => ({ ...mockCaller(), keyRoles }) });
    await within(await screen.findByRole("table")).findByText(/Vaults of tenant/);
    await press("Create API key");
    await userEvent.selectOptions(await screen.findByLabelText("Role"), "ci");
    expect(screen.getByLabelText<HTMLInputElement>(/^sites:deploy/).checked).toBe(true);
    await userEvent.click(screen.getByLabelText(/^pins:read/));
    expect(screen.getByLabelText<HTMLSelectElement>("Role").value).toBe("");
  });

  it("takes names for names", async () => {
    const { container } = await visitPage("/keys?id=q9r3k5t7vb");
    expect((await screen.findAllByText(/<img src=x/)).length).toBeGreaterThan(1);
    expect(container.querySelector("img")).toBeNull();
  });

  it("shows scopes by name, with their descriptions in the details", async () => {
    await visitPage("/keys?id=80zvfasma4");
    await within(await screen.findByRole("table")).findByText("cache:purge, cache:preload");
    const scope = await screen.findByText("cache:purge");
    expect(scope.closest("li")?.textContent).toBe("cache:purge Purge blobs from every edge");
  });
});
