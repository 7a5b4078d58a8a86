import { screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it } from "vitest";
import { visitPage } from "@/demo/visit";

const caller = (scopes: string[]) => () => ({
  key: {
    id: "80zvfasma4",
    name: "ci",
    scopes,
    networks: [],
    owners: [],
    vaults: [],
    memberOnly: false,
    endsIfNotRotated: false,
    uploadedBytes: 0,
  },
});

describe("the frame", () => {
  it("offers what the key may see, and nothing else", async () => {
    await visitPage("/settings", { getCaller: caller(["pins:read"]) });
    const names = within(screen.getByRole("navigation", { name: "Main" }))
      .getAllByRole("link")
      .map((link) => link.textContent);
    expect(names).toEqual(["Overview", "Pins", "Settings"]);
  });

  it.each([
    ["/", true, true],
    ["/analytics", true, true],
    ["/nodes", true, false],
    ["/nodes?node=eu-west-1", true, true],
    ["/explorer", true, false],
    ["/keys", false, false],
    ["/settings", false, false],
  ])("shows only the pickers that %s uses", async (path, hasRegion, hasRange) => {
    const { container } = await visitPage(path);
    const toolbar = container.querySelector("header")?.textContent ?? "";
    expect([toolbar.includes("All regions"), toolbar.includes("Last hour")]).toEqual([
      hasRegion,
      hasRange,
    ]);
  });

  it("goes to a page by g and its letter", async () => {
    const { router } = await visitPage("/settings");
    await userEvent.keyboard("gn");
    expect(router.state.location.pathname).toBe("/nodes");
  });

  it("leads from a pasted id to the page that knows it", async () => {
    const { router } = await visitPage("/settings");
    await userEvent.keyboard("{Control>}k{/Control}");
    await userEvent.type(await screen.findByRole("combobox"), "chg_06h1m438dp3rqpac6ztgkdt5");
    await userEvent.click(await screen.findByRole("option", { name: /Open change/ }));
    expect(router.state.location).toMatchObject({
      pathname: "/purges",
      search: { id: "chg_06h1m438dp3rqpac6ztgkdt5" },
    });
  });
});
