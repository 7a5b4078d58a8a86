import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import type { Key } from "@wcdn/client";
import { describe, expect, it, vi } from "vitest";
import { mockCaller } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

describe("the frame", () => {
  it.each<[Partial<Key>, string]>([
    [{ scopes: ["pins:read"] }, "Overview Pins Settings"],
    [{ scopes: ["sites:deploy"] }, "Overview Sites Settings"],
    [
      { owners: ["acme"] },
      "Overview Sites Files Uploads Analytics Usage Purges Explorer Tenants Webhooks Settings",
    ],
    [{ scopes: ["analytics:read"], memberOnly: true }, "Overview Analytics Usage Settings"],
  ])("lists only the pages that the key %j can use", async (key, expected) => {
    await visitPage("/settings", { getCaller: () => mockCaller(key) });
    const names = within(screen.getByRole("navigation", { name: "Main" }))
      .getAllByRole("link")
      .map((link) => link.textContent);
    expect(names).toEqual(expected.split(" "));
  });

  it.each([
    ["/", true, true],
    ["/analytics", true, true],
    ["/nodes", true, false],
    ["/nodes?node=eu-west-1", true, true],
    ["/explorer", true, false],
    ["/sites?site=blog&tab=traffic", false, true],
    ["/usage", false, false],
    ["/keys", false, false],
    ["/settings", false, false],
  ])("shows only the pickers that %s uses", async (path, hasRegion, hasRange) => {
    const { container } = await visitPage(path);
    const toolbar = container.querySelector("header")?.textContent ?? "";
    expect([toolbar.includes("All regions"), /Last (hour|24 hours)/.test(toolbar)]).toEqual([
      hasRegion,
      hasRange,
    ]);
  });

  it("goes to a page by g and its letter", async () => {
    const { router } = await visitPage("/settings");
    await userEvent.keyboard("gn");
    expect(router.state.location.pathname).toBe("/nodes");
  });

  it.each(["blog", "blog.example.org", "https://blog.sites.example.com/about"])(
    "finds a site by %s",
    async (text) => {
      const { router } = await visitPage("/settings");
      await userEvent.keyboard("{Control>}k{/Control}");
      await userEvent.click(await screen.findByRole("combobox"));
      await userEvent.paste(text);
      const sites = within(await screen.findByRole("group", { name: "Sites" }));
      await userEvent.click(sites.getByRole("option", { name: /^blog/ }));
      expect(router.state.location).toMatchObject({ pathname: "/sites", search: { site: "blog" } });
    },
  );

  it("omits the vaults and files of sites from a search", async () => {
    const list = vi.fn((_params: object) => ({ items: [] }));
    await visitPage("/settings", { listFiles: list, listVaults: list });
    await userEvent.keyboard("{Control>}k{/Control}");
    await userEvent.type(await screen.findByRole("combobox"), "bl");
    await waitFor(() => expect(list).toHaveBeenCalledTimes(2));
    for (const [params] of list.mock.calls) expect(params).toMatchObject({ excludeSites: "true" });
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
