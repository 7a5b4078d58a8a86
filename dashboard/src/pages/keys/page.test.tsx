import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it } from "vitest";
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
    const reach = await within(question).findByText("Purge hooks");
    await waitFor(() => expect(reach.nextSibling?.textContent).toBe("1"));
    await userEvent.click(within(question).getByRole("button", { name: "Revoke key" }));
    expect(await screen.findByText("old-laptop", { selector: "b *" })).toBeTruthy();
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
