import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { expect, it, vi } from "vitest";
import type { ResponseOf } from "@/api/calls";
// The mock control plane loads the handler modules, so it must be imported before them.
import { MockApiError, type MockHandlers } from "@/demo/control-plane";
import { handlers as overview } from "@/demo/handlers/overview";
import { handlers, mockWalrusSite } from "@/demo/handlers/walrus-sites";
import { HOSTILE_STRINGS } from "@/demo/hostile";
import { getPageStatusText, visitPage } from "@/demo/visit";
import { formatInlineName } from "@/format/escape";
import { readableUrl } from "./site";

const DOCS = `0x${"a1".repeat(32)}`;
const POINTER = `0x${"c3".repeat(32)}`;
const domain = "wal.example.com";

const press = async (name: string) => userEvent.click(await screen.findByRole("button", { name }));
const findTable = () => screen.findByRole("table", { name: "Walrus Sites" });

type Caller = ResponseOf<"getCaller">;

function withKey(overrides: object): MockHandlers {
  const caller = overview.getCaller?.({}) as Caller;
  return { getCaller: () => ({ ...caller, key: { ...caller.key, ...overrides } }) as Caller };
}

it("lists sites, with those that need attention first", async () => {
  await visitPage("/sites");
  const [, first, second] = within(await findTable()).getAllByRole("row");
  expect(first?.textContent).toMatch(/^Pixel galleryNo SuiNS nameExpired4gc73.*more than 50,000/);
  expect(second?.textContent).toMatch(/^docs\.suidocs\.wal\..*0xa1a1….*6123456782144\.58.MiB/);
  expect(getPageStatusText()).toContain("2 Walrus Sites");
});

it("links to a SuiNS name, but not to a subname or in place of the allowed name", () => {
  const named = mockWalrusSite(DOCS, { suinsNames: ["app.docs.sui", "docs.sui"] });
  expect(readableUrl(named)).toBe("https://docs.wal.example.com/");
  expect(readableUrl({ ...named, suinsNames: ["app.docs.sui"] })).toBe(named.url);
  const url = "https://allowed.wal.example.com/";
  expect(readableUrl({ ...named, url })).toBe(url);
});

it("shows on-chain text as text", async () => {
  const { markup, bidiOverride } = HOSTILE_STRINGS;
  const items = [mockWalrusSite(DOCS, { name: markup, problem: bidiOverride })];
  const { container } = await visitPage("/sites", { listWalrusSites: () => ({ items, domain }) });
  await userEvent.click(within(await findTable()).getByText(markup));
  await screen.findByRole("heading", { level: 1, name: formatInlineName(markup) });
  within(screen.getByRole("region", { name: "Details" })).getByText(markup);
  expect(container.querySelector("img[src=x]")).toBeNull();
  expect(container.textContent).not.toContain("\u202e");
});

it("refreshes and preloads a site", async () => {
  const refreshWalrusSites = vi.fn(handlers.refreshWalrusSites);
  const preloadWalrusSite = vi.fn(handlers.preloadWalrusSite);
  await visitPage(`/sites?walrusSite=${DOCS}`, { refreshWalrusSites, preloadWalrusSite });
  await press("Refresh");
  await screen.findAllByText("Refreshed: the site is at version 612345678");
  expect(refreshWalrusSites.mock.calls).toEqual([[{ body: { site: DOCS } }]]);
  await press("Preload");
  await screen.findAllByText("Preload started");
  await screen.findByText(/1 of 1 region/);
  expect(preloadWalrusSite.mock.calls[0]?.[0].site).toBe(DOCS);
});

it("does not report success if a refresh leaves a problem", async () => {
  await visitPage(`/sites?walrusSite=0x${"b2".repeat(32)}`);
  await press("Refresh");
  await screen.findAllByText("The latest version of the site is not served");
});

it("adds a site by name, and keeps the input after an error", async () => {
  const refreshWalrusSites = vi.fn(handlers.refreshWalrusSites);
  await visitPage("/sites", { refreshWalrusSites });
  const input = await screen.findByLabelText("SuiNS name or object ID");
  await userEvent.type(input, " {Enter}");
  expect(refreshWalrusSites).not.toHaveBeenCalled();
  await userEvent.type(input, "shop{Enter}");
  await screen.findByText(/the SuiNS name shop is not registered/);
  await userEvent.type(input, ".sui{Enter}");
  await screen.findByRole("heading", { level: 1, name: "shop.sui" });
  screen.getByTitle(/^0xe+2$/);
});

it("adds a custom domain by object ID", async () => {
  await visitPage(`/sites?walrusSite=${DOCS}`);
  await press("Add domain");
  await userEvent.type(await screen.findByLabelText("Domain name"), "docs.example.org");
  expect(screen.getByRole("dialog").textContent).toContain(`--walrus-site ${DOCS}`);
  await press("Save domain");
  const records = await screen.findByRole("list", { name: "DNS records for docs.example.org" });
  expect(records.textContent).toContain(`410x4hnhyrka2lzgu008vis1hph96z0yk9xn2yy7ky2em7qco1.wal.`);
});

it("links to the domains of an object that is not listed", async () => {
  const items = [{ host: "nft.example.org", site: POINTER, state: "active", records: [] }];
  await visitPage("/sites", { listDomains: () => ({ items }) });
  await userEvent.click(await screen.findByRole("link", { name: "nft.example.org" }));
  await screen.findByText(/^This object is not in the list/);
  await screen.findByRole("heading", { name: "nft.example.org" });
});

it("finds the open site on a later page", async () => {
  const pages = [POINTER, `0x${"d4".repeat(32)}`, DOCS];
  await visitPage(`/sites?walrusSite=${DOCS}`, {
    listWalrusSites: ({ cursor }) => {
      const page = Number(cursor ?? 0);
      const items = [mockWalrusSite(pages[page] ?? "", { name: `Page ${page}` })];
      return { items, domain, next: page < 2 ? String(page + 1) : null };
    },
  });
  await screen.findByRole("heading", { name: "Page 2" });
});

it.each([
  ["No Walrus Sites yet", domain],
  ["Walrus Sites are disabled", null],
])("shows the state: %s", async (title, domain) => {
  await visitPage("/sites", { listWalrusSites: () => ({ items: [], domain }) });
  await screen.findByText(title);
  expect(screen.queryByRole("button", { name: "Add site" }) !== null).toBe(domain !== null);
});

it("keeps the deployed sites if the list fails", async () => {
  await visitPage("/sites", {
    listWalrusSites: () => {
      throw new MockApiError(404, "NO_PATH", "path not found");
    },
  });
  await screen.findByText("Could not load Walrus Sites");
  await screen.findByRole("table", { name: "Sites" });
});

it("is hidden from a restricted key", async () => {
  const listWalrusSites = vi.fn();
  await visitPage(`/sites?walrusSite=${DOCS}`, {
    ...withKey({ owners: ["media"] }),
    listWalrusSites,
  });
  await waitFor(() => expect(getPageStatusText()).toMatch(/^2 sites/));
  screen.getByRole("table", { name: "Sites" });
  expect(screen.queryByText("Walrus Sites")).toBeNull();
  expect(listWalrusSites).not.toHaveBeenCalled();
});

it("filters Walrus Sites with the site search", async () => {
  await visitPage("/sites");
  const search = await screen.findByLabelText("Search by name or domain");
  await userEvent.type(search, "PIXEL");
  const table = await findTable();
  await expect.poll(() => table.textContent).not.toContain("docs.sui");
  expect(table.textContent).toContain("Pixel gallery");
  await userEvent.type(search, "x");
  await screen.findByText("No matching Walrus Sites");
});
