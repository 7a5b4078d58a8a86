import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { MockApiError } from "@/demo/control-plane";
import { handlers } from "@/demo/handlers/audit";
import { visitPage } from "@/demo/visit";

describe("the page of the audit log", () => {
  it("has its filter in the address", async () => {
    const { router } = await visitPage("/audit?key=ops-oncall", handlers);
    const action = await screen.findByLabelText<HTMLInputElement>("Action");
    expect(screen.getByLabelText<HTMLInputElement>("Actor").value).toBe("ops-oncall");
    await userEvent.type(action, "key.{Enter}");
    await waitFor(() =>
      expect(router.state.location.search).toEqual({ key: "ops-oncall", action: "key." }),
    );
    expect(await screen.findByText("2 matching entries")).toBeTruthy();
  });

  it("shows what a change removed and added", async () => {
    await visitPage("/audit?entry=1838", handlers);
    expect((await screen.findByText("10.4.0.0/16")).closest("li")?.textContent).toContain("Added");
    expect(screen.getByText("50", { selector: "bdi" }).closest("li")?.textContent).toContain(
      "Removed",
    );
  });

  it("verifies the whole log", async () => {
    await visitPage("/audit", handlers);
    await userEvent.click(await screen.findByRole("button", { name: "Verify log" }));
    await userEvent.click(
      within(await screen.findByRole("dialog")).getByRole("button", { name: "Verify log" }),
    );
    expect(await screen.findByText("Verified up to entry #1,842.", { selector: "b" })).toBeTruthy();
  });

  it.each([
    ["block", "talks/2026/opening.webm"],
    ["file.serve", "talks/2026/opening.webm"],
    ["link.create", "talks"],
    ["key.rotate", "ci-deploy"],
  ])("names the target of %s", async (action, name) => {
    await visitPage(`/audit?action=${action}`);
    await within(await screen.findByRole("table")).findAllByText(name);
  });

  it("shows the target's ID beside its name in the details", async () => {
    await visitPage("/audit?entry=%221838%22");
    const panel = within(await screen.findByRole("region", { name: "Entry #1,838" }));
    expect(panel.getByText("Target").nextSibling?.textContent).toBe("ci-deploy");
    expect(panel.getByText("Target ID").nextSibling?.textContent).toContain("80zvfasma4");
  });

  it("shows the ID of a target that cannot be looked up", async () => {
    const getVault = vi.fn(() => {
      throw new MockApiError(404, "VAULT_UNKNOWN", "vault not found");
    });
    await visitPage("/audit?action=link.create", { getVault });
    await waitFor(() => expect(getVault).toHaveBeenCalledOnce());
    expect(screen.getAllByText("vlt_talks")).not.toEqual([]);
  });

  it.each([
    ["key.refused", "Unauthenticated client"],
    ["node.lost", "System"],
  ])("attributes %s to: %s", async (action, actor) => {
    await visitPage(`/audit?action=${action}`);
    await within(await screen.findByRole("table")).findByText(actor);
  });
});
