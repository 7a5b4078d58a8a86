import { screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { callApi } from "@/api/calls";
import { MockApiError } from "@/demo/control-plane";
import { mockCaller } from "@/demo/fixtures";
import { handlers } from "@/demo/handlers/webhooks";
import { visitPage } from "@/demo/visit";

const press = async (name: string | RegExp) =>
  userEvent.click(await screen.findByRole("button", { name }));

describe("the page of webhooks", () => {
  it("says why one was disabled, and what waits for it", async () => {
    await visitPage("/webhooks?id=ledger");
    expect(await screen.findByText(/timed out after 15 s/)).toBeTruthy();
    expect(screen.getByRole("button", { name: "Enable and send 1,204 events" })).toBeTruthy();
  });

  it("changes where events go, and which", async () => {
    const dialog = vi.fn();
    await visitPage("/webhooks?id=pager", {
      updateWebhook: ({ body }) => {
        dialog(body);
        throw new MockApiError(400, "INVALID_ARGUMENT", "url: nobody is there");
      },
    });
    await press("Edit webhook");
    const url = await screen.findByLabelText("Endpoint URL");
    await userEvent.clear(url);
    await userEvent.type(url, "https://b.example/");
    await press("Save webhook");
    expect(await screen.findByText("url: nobody is there")).toBeTruthy();
    expect(dialog).toHaveBeenCalledWith({ url: "https://b.example/" });
  });

  it("does not undo a concurrent change to the field that it saves", async () => {
    const updateWebhook = vi.fn(handlers.updateWebhook);
    await visitPage("/webhooks?id=pager", { updateWebhook });
    await press("Edit webhook");
    await userEvent.type(
      await screen.findByLabelText("Individual event types"),
      "file.failed{Enter}",
    );
    const pager = (await callApi("listWebhooks")).items.find(({ name }) => name === "pager");
    await handlers.updateWebhook?.({ id: pager?.id ?? "", body: { events: ["system.*"] } });
    await press("Save webhook");
    await screen.findByText(/^Nothing was saved/);
    expect(updateWebhook).not.toHaveBeenCalled();
  });

  it("subscribes to all vaults and all events only when that is chosen", async () => {
    const createWebhook = vi.fn(handlers.createWebhook);
    await visitPage("/webhooks", { createWebhook });
    await press("Create webhook");
    await userEvent.type(await screen.findByLabelText("Name"), "shop");
    await userEvent.type(screen.getByLabelText("Endpoint URL"), "https://shop.example/{Enter}");
    expect(createWebhook).not.toHaveBeenCalled();
    await press("All vaults");
    await press("Create webhook");
    expect(createWebhook).not.toHaveBeenCalled();
    await press("All events");
    screen.getByText("wcdn webhooks create shop https://shop.example/ --any-event --any-vault");
    await press("Create webhook");
    await screen.findByRole("dialog", { name: "Signing secret for webhook shop" });
    expect(createWebhook.mock.lastCall?.[0].body).toMatchObject({
      events: ["*"],
      vaults: [],
      allVaults: true,
    });
  });

  it("shows what was sent and what came back as text", async () => {
    await visitPage("/webhooks?id=whk_cms&delivery=msg_06h9rvqz6zf12zykve91z103");
    const one = await screen.findByRole("dialog");
    expect(within(one).getByText(/<html><script>/)).toBeTruthy();
    expect(within(one).getByText(/"type": "file.certified"/)).toBeTruthy();
    expect(one.querySelector("script")).toBeNull();
  });

  it("shows the path and the secret of a new hook once", async () => {
    await visitPage("/webhooks");
    const panel = within(await screen.findByRole("region", { name: "Purge hooks" }));
    expect(panel.getByText(/^A purge hook is a secret URL/)).toBeTruthy();
    await press("Create purge hook");
    await userEvent.type(screen.getByLabelText("Name"), "shop");
    await userEvent.click(
      within(await screen.findByRole("dialog")).getByRole("button", { name: "Create purge hook" }),
    );
    expect(await screen.findByText(/^whsec_/)).toBeTruthy();
    await press("I have stored it");
    expect(await screen.findByRole("button", { name: "Delete purge hook shop" })).toBeTruthy();
  });
});

it("hides purge hooks from a tenant", async () => {
  const listHooks = vi.fn();
  await visitPage("/webhooks", { listHooks, getCaller: () => mockCaller({ owners: ["acme"] }) });
  await screen.findByRole("table");
  expect(screen.queryByText("Purge hooks")).toBeNull();
  expect(listHooks).not.toHaveBeenCalled();
});
