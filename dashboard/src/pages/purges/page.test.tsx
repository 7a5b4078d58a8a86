import { screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { mockCaller } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

describe("the page of purges", () => {
  it("names the node that has not answered the latest one", async () => {
    await visitPage("/purges");
    expect(
      await screen.findByText(/purged on 13 of 14 edges, no response from asia-pacific-3/),
    ).toBeTruthy();
    expect(screen.getByRole("button", { name: "Download receipt" })).toBeTruthy();
  });

  it("counts before it purges, and shows the receipt", async () => {
    const requests = vi.fn();
    const change = { id: "chg_new", kind: "purge", ids: 2, by: "me" };
    const { router } = await visitPage("/purges", {
      purge: ({ body }) => {
        requests(body);
        return body.dryRun ? { matched: 2 } : { matched: 2, purge: change };
      },
      getReceipt: () => ({ change, complete: false, settled: true, nodes: [] }),
    });
    const user = userEvent.setup();
    await user.click(screen.getByRole("button", { name: "Purge cache" }));
    await user.type(screen.getByLabelText("IDs or URLs (one per line)"), "a{Enter}b");
    await user.click(screen.getByRole("button", { name: "Review purge" }));
    const confirmation = await screen.findByRole("dialog", { name: "Purge 2 blobs?" });
    expect(requests.mock.calls).toEqual([[{ ids: ["a", "b"], dryRun: true }]]);
    await user.click(within(confirmation).getByRole("button", { name: "Purge 2 blobs" }));
    await vi.waitFor(() => expect(router.state.location.search).toEqual({ id: "chg_new" }));
    expect(requests).toHaveBeenLastCalledWith({ ids: ["a", "b"] });
  });

  it("purges everything only once the words are typed", async () => {
    const requests = vi.fn(() => ({ matched: 0 }));
    await visitPage("/purges", { purge: requests });
    const user = userEvent.setup();
    await user.click(screen.getByRole("button", { name: "Purge cache" }));
    await user.click(screen.getByRole("button", { name: "Everything" }));
    await user.click(screen.getByRole("button", { name: "Review purge" }));
    const purge = await screen.findByRole<HTMLButtonElement>("button", {
      name: "Purge everything",
    });
    expect(purge.disabled).toBe(true);
    await user.type(screen.getByRole("textbox"), "purge everything");
    expect(purge.disabled).toBe(false);
    expect(requests).not.toHaveBeenCalled();
  });
});

it("hides the history from a tenant", async () => {
  const listAudit = vi.fn();
  await visitPage("/purges", { listAudit, getCaller: () => mockCaller({ owners: ["acme"] }) });
  await screen.findByText("A receipt appears here after each purge");
  expect(screen.queryByText("Purge history")).toBeNull();
  expect(listAudit).not.toHaveBeenCalled();
});
