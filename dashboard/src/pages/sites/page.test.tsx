import { fireEvent, screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import type { TenantLimits } from "@wcdn/client";
import { expect, it, vi } from "vitest";
import type { ResponseOf } from "@/api/calls";
import { queryClient } from "@/api/queries";
// The mock control plane loads the handler modules, so it must be imported before them.
import { MockApiError, type MockHandlers } from "@/demo/control-plane";
import { handlers as overview } from "@/demo/handlers/overview";
import { handlers, mockSite } from "@/demo/handlers/sites";
import { getPageStatusText, visitPage } from "@/demo/visit";

const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));

function withScopes(...scopes: string[]): MockHandlers {
  const caller = overview.getCaller?.({}) as ResponseOf<"getCaller">;
  return { getCaller: () => ({ ...caller, key: { ...caller.key, scopes } }) as typeof caller };
}

/** Mocks the usage summary. Each entry's subject defaults to the site "blog". */
function withLimits(...entries: Partial<TenantLimits>[]): MockHandlers {
  const limits = entries.map((entry) => ({ kind: "site", name: "blog", ...entry }));
  return { getUsageSummary: () => ({ limits }) as ResponseOf<"getUsageSummary"> };
}

const findTabs = () => screen.findByRole("navigation", { name: "Site sections" });

it("shows the DNS records expected and found, and removes a domain", async () => {
  await visitPage("/sites?site=blog&tab=domains");
  const records = await screen.findByRole("list", { name: "DNS records for blog.example.org" });
  expect(records.textContent).toContain(
    "Expectedblog.sites.example.comFoundold-host.example.netDoes not match",
  );
  await press("Remove");
  await press("Remove domain");
  await screen.findByText("No custom domains");
});

it("deletes a site only after its name is typed", async () => {
  const deleteSite = vi.fn(handlers.deleteSite);
  await visitPage("/sites?site=blog&tab=settings", { deleteSite });
  await press("Delete this site");
  await press("Delete site");
  expect(deleteSite).not.toHaveBeenCalled();
  await userEvent.type(screen.getByLabelText(/^To confirm, type/), "blog{Enter}");
  await screen.findAllByText("Site blog deleted");
  expect(
    within(await screen.findByRole("table", { name: "Sites" })).queryByText("blog"),
  ).toBeNull();
});

it("edits the primary domain and the HTTPS redirect", async () => {
  const updateSite = vi.fn(handlers.updateSite);
  await visitPage("/sites?site=blog&tab=settings", { updateSite });
  await screen.findByLabelText("Primary domain");
  await userEvent.selectOptions(screen.getByLabelText("Primary domain"), "blog.example.org");
  await userEvent.click(screen.getByLabelText(/^Redirect HTTP/));
  await press("Save settings");
  await screen.findByRole("link", { name: "blog.example.org" });
  expect(updateSite.mock.lastCall?.[0].body).toEqual({
    primaryDomain: "blog.example.org",
    forceHttps: true,
  });
});

it("protects a site, and sends a password only when a new one applies", async () => {
  const updateSite = vi.fn(handlers.updateSite);
  await visitPage("/sites?site=blog&tab=settings", { updateSite });
  await screen.findByLabelText("Primary domain");
  const choose = (level: string) =>
    userEvent.selectOptions(screen.getByLabelText("Password protection"), level);
  const save = async () => {
    await press("Save settings");
    await waitFor(() => expect(queryClient.isMutating()).toBe(0));
    return updateSite.mock.lastCall?.[0].body;
  };
  await choose("all");
  await userEvent.type(screen.getByLabelText("Password"), "secret");
  expect(await save()).toEqual({ protection: "all", password: "secret" });
  await screen.findByText(/^214 files have a version in plain text/);

  await choose("previews");
  screen.getByText(/^This makes the live site public/);
  expect(await save()).toEqual({ protection: "previews" });

  await userEvent.type(screen.getByLabelText("Password"), "unused");
  await choose("none");
  expect(await save()).toEqual({ protection: "none" });
});

it("does not weaken a protection that was set after the form was edited", async () => {
  const updateSite = vi.fn(handlers.updateSite);
  await visitPage("/sites?site=blog&tab=settings", { updateSite });
  const protection = await screen.findByLabelText<HTMLSelectElement>("Password protection");
  await userEvent.selectOptions(protection, "previews");
  await userEvent.type(screen.getByLabelText("Password"), "secret");
  await handlers.updateSite?.({ site: "blog", body: { protection: "all", password: "other" } });
  await press("Save settings");
  await screen.findByText(/^Nothing was saved/);
  await waitFor(() => expect(protection.value).toBe("all"));
  expect(updateSite).not.toHaveBeenCalled();
});

it("warns before a password takes down a domain without a certificate", async () => {
  const items = [{ host: "a.example", site: "blog", state: "verified", records: [] }];
  await visitPage("/sites?site=blog&tab=settings", { listDomains: () => ({ items }) });
  await userEvent.selectOptions(await screen.findByLabelText("Password protection"), "all");
  await screen.findByText(/have no certificate for a\.example\./);
});

it("searches by domain, and keeps the status line of all sites", async () => {
  await visitPage("/sites");
  const table = within(await screen.findByRole("table", { name: "Sites" }));
  table.getByText("Add the December post");
  const search = screen.getByLabelText("Search by name or domain");
  await userEvent.type(search, "Example.org");
  await waitFor(() => expect(table.queryByText("shop")).toBeNull());
  table.getByRole("link", { name: "blog.sites.example.com" });
  await userEvent.type(search, "x");
  await screen.findByText("No sites match your search");
  expect(getPageStatusText()).toBe("2 sites, 1 not deployed, 2 Walrus Sites, 1 domain failing");
  await press("Clear search");
  await screen.findByRole("link", { name: "shop" });
});

it("sends one search request for text that is typed quickly", async () => {
  const searches: string[] = [];
  await visitPage("/sites", {
    listSites: ({ q }) => {
      if (q) searches.push(q);
      return { items: [mockSite("blog")] };
    },
  });
  const search = await screen.findByLabelText("Search by name or domain");
  for (const value of ["b", "bl", "blog"]) fireEvent.change(search, { target: { value } });
  await waitFor(() => expect(searches).toEqual(["blog"]));
});

it("opens a link to a site whose name is a number", async () => {
  await visitPage("/sites?site=2048&tab=settings", { getSite: ({ site }) => mockSite(site) });
  await screen.findByRole("link", { name: "Deploys" });
  screen.getByRole("heading", { level: 1, name: "2048" });
});

it("shows protection, and the restrictions of a site or its owner", async () => {
  const items = [
    mockSite("blog", { protection: "all" }),
    mockSite("docs", { owner: "other" }),
    mockSite("shop", { owner: "other" }),
  ];
  await visitPage("/sites", {
    listSites: () => ({ items }),
    ...withLimits(
      { kind: "owner", name: "media", restriction: "SUSPENDED", reason: "unpaid" },
      { name: "docs", restriction: "SITE_TRAFFIC_CAP" },
      { kind: "vault", name: "shop", restriction: "SUSPENDED" },
    ),
  });
  await screen.findByRole("row", { name: /^blog.*Suspended.*Password protected$/ });
  screen.getByRole("row", { name: /^docs.*Cap reached$/ });
  screen.getByRole("row", { name: /^shop.*Not deployed$/ });
  await userEvent.click(screen.getByRole("link", { name: "blog" }));
  await screen.findByText(/HTTP 451\. Reason: unpaid$/);
});

it("titles a site's page with its name, and keeps the tab in the URL", async () => {
  const listTop = vi.fn(() => ({ items: [] }));
  const { router } = await visitPage("/sites?site=blog", { listTop, ...withLimits() });
  const tabs = within(await findTabs());
  expect(document.title).toBe("blog · WCDN");
  await waitFor(() => expect(getPageStatusText()).toMatch(/^Deployed .*, 1 domain failing$/));
  tabs.getByRole("link", { name: "Deploys", current: "page" });
  await userEvent.click(tabs.getByRole("link", { name: "Traffic" }));
  await waitFor(() =>
    expect(listTop).toHaveBeenCalledWith(expect.objectContaining({ vault: "vlt_blog" })),
  );
  expect(router.state.location.search).toEqual({ site: "blog", tab: "traffic" });
  // A metric's tile must not lead to the traffic of all sites.
  expect(screen.getByRole("link", { name: /Data transfer/ }).getAttribute("href")).toMatch(
    /^\/sites/,
  );
  await userEvent.click(screen.getByRole("link", { name: "All sites" }));
  await screen.findByRole("table", { name: "Sites" });
});

it("reports a missing site without showing the previous one", async () => {
  const { router } = await visitPage("/sites?site=blog");
  await findTabs();
  router.history.push("/sites?site=gone");
  await screen.findByText("Could not find a site named gone");
  expect(screen.queryByRole("link", { name: "Visit site" })).toBeNull();
  expect(screen.queryByRole("button", { name: "Deploy folder" })).toBeNull();
});

it.each([
  ["Promote", "Promote preview", "9c2hx5d7f9h2", "wcdn promote 9c2hx5d7f9h2 --site blog"],
  ["Roll back", "Roll back site", "7b1n3p5s8v0w", "wcdn promote 7b1n3p5s8v0w --site blog"],
])("switches the live deploy with %s", async (action, confirm, id, command) => {
  await visitPage("/sites?site=blog");
  await press(action);
  await screen.findByText(command);
  await press(confirm);
  await screen.findByRole("row", { name: new RegExp(`${id}.*Live`) });
});

it("makes a protected deploy public only after a separate choice", async () => {
  const rollBackSite = vi.fn(handlers.rollBackSite).mockImplementationOnce(() => {
    throw new MockApiError(409, "DEPLOY_PROTECTED", "the deploy was password-protected");
  });
  await visitPage("/sites?site=blog", { rollBackSite });
  const [open] = await screen.findAllByRole("button", { name: "Roll back" });
  await userEvent.click(open as HTMLElement);
  await press("Roll back site");
  const choice = await screen.findByLabelText("Make the protected content public");
  await press("Roll back site");
  await userEvent.click(choice);
  await screen.findByText(/^wcdn promote .* --make-public$/);
  await press("Roll back site");
  await waitFor(() => expect(screen.queryByRole("dialog", { name: /^Roll blog/ })).toBeNull());
  expect(rollBackSite.mock.calls.map(([{ body }]) => body?.makePublic)).toEqual([undefined, true]);
});

it.each([true, false])("shows expiry dates unless storage renews (%s)", async (renews) => {
  await visitPage("/sites?site=blog", { getSite: () => mockSite("blog", { renews }) });
  const table = within(await screen.findByRole("table", { name: "Deploys" }));
  expect(table.queryAllByText("Renews automatically")).toHaveLength(renews ? 3 : 0);
  expect(table.queryByText("Expires") === null).toBe(renews);
});

it("shows a read-only key the settings without actions", async () => {
  await visitPage("/sites?site=blog&tab=settings", withScopes("files:read"));
  expect((await screen.findByLabelText("Primary domain")).closest("fieldset")?.disabled).toBe(true);
  expect(screen.queryByRole("button", { name: /^(Deploy|Save|Set cap|Delete)/ })).toBeNull();
});

it("requires a unit for a traffic cap, warns if it is used up, and removes it with 0", async () => {
  const setLimits = vi.fn().mockReturnValue({});
  const limits = withLimits({ trafficBytes: 3 * 2 ** 30, revision: 7 });
  await visitPage("/sites?site=blog&tab=settings", { setLimits, ...limits });
  const type = async (text: string) =>
    userEvent.type(await screen.findByLabelText("Cap set by operator"), text);
  await screen.findByText("Cap set by operator");
  await press("Set cap");
  await type("2{Enter}");
  await type(" GiB");
  await screen.findByText(/the site will go offline/);
  await press("Save cap");
  await screen.findAllByText("Traffic cap saved");
  await press("Set cap");
  await type("0");
  await press("Remove cap");
  await screen.findAllByText("Traffic cap removed");
  expect(setLimits.mock.calls).toEqual([
    [{ ifMatch: '"r7"', body: { site: "blog", trafficCapBytes: 2 * 2 ** 30 } }],
    [{ ifMatch: '"r7"', body: { site: "blog", trafficCapBytes: 0 } }],
  ]);
});
