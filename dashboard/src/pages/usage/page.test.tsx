import { screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import type { UsageSummary } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { vault } from "@/demo/fixtures";
import { handlers } from "@/demo/handlers/usage";
import { getPageStatusText, visitPage } from "@/demo/visit";

const listVaults = () => ({
  items: [vault("releases", 1, 1), vault("site-blog", 1, 1, { hostedSite: "blog" })],
});

const findTable = async (name: string) => within(await screen.findByRole("table", { name }));

/** Opens the page with some fields of the demo's summary replaced. */
async function visitWith(change: (summary: UsageSummary) => Partial<UsageSummary>) {
  const summary = (await handlers.getUsageSummary?.({})) as UsageSummary;
  await visitPage("/usage", { getUsageSummary: () => ({ ...summary, ...change(summary) }) });
}

describe("the Usage page", () => {
  it("shows the spend and the grand total, for all tenants or for one", async () => {
    await visitPage("/usage");
    const table = await findTable("Monthly usage");
    const total = () => table.getByText("Total").closest("tr")?.textContent;
    await screen.findByText("33.1684 WAL spent on storage this month");
    expect(total()).toContain("33.1684 WAL");
    await userEvent.selectOptions(screen.getByRole("combobox", { name: "Tenant" }), "acme");
    await screen.findByText("21.7611 WAL spent on storage this month");
    expect(total()).toContain("21.7611 WAL");
  });

  it("hides the previous tenant's and month's costs while the next ones load", async () => {
    const pending = new Promise<never>(() => {});
    await visitPage("/usage", {
      getUsageSummary: (params) => (!params.owner && handlers.getUsageSummary?.(params)) || pending,
      getUsage: (params) => (!params.month && handlers.getUsage?.(params)) || pending,
    });
    await findTable("Monthly usage");
    await screen.findByText(/spent on storage/);
    await userEvent.selectOptions(screen.getByRole("combobox", { name: "Tenant" }), "acme");
    await expect.poll(getPageStatusText).not.toContain("WAL");
    const month = screen.getByRole("combobox", { name: "Month" });
    await userEvent.selectOptions(month, within(month).getAllByRole("option").slice(1, 2));
    await expect.poll(() => screen.queryByText("Total")).toBeNull();
  });

  it("shows budgets, the lower of two caps, and suspensions", async () => {
    await visitPage("/usage");
    await screen.findByText("5 WAL of 20 WAL");
    const cap = await screen.findByRole("meter", { name: /set by the tenant/ });
    expect(cap.getAttribute("aria-valuenow")).toBe("84");
    expect(screen.getByText("Suspended").closest("tr")?.textContent).toContain("Copyright");
  });

  it("warns only about files that are not renewed, and links to them", async () => {
    await visitPage("/usage", { listVaults });
    await screen.findByText(/At least 3 files expire within 14 days/);
    const link = await (await findTable("Upcoming expiry")).findByRole("link", {
      name: "releases",
    });
    expect(link.getAttribute("href")).toBe("/files?vault=releases&expires=30d");
  });

  it("shows how long renewals are funded, and their cost by month", async () => {
    await visitPage("/usage");
    await screen.findByText(/^Funded until /);
    (await findTable("Publisher wallets")).getByText("61.5 WAL");
    (await findTable("Renewals in the next 12 months")).getByText("3.9376 WAL");
  });

  it("does not call renewals funded once the funds have run out", async () => {
    const fundedUntil = new Date().toISOString();
    await visitWith(() => ({ funding: { fundedUntil, outlastsForecast: false, wallets: [] } }));
    await screen.findByText("Not funded");
    expect(screen.queryByText(/^Funded until /)).toBeNull();
  });

  it("shows an unknown balance with its reason, and not as empty", async () => {
    const wallets = [{ address: "0x50", problem: "the full node did not respond" }];
    await visitWith(() => ({ funding: { outlastsForecast: false, wallets } }));
    await screen.findByText("Funding is unknown");
    const table = await findTable("Publisher wallets");
    expect(table.getAllByText("Unknown")).toHaveLength(2);
    table.getByText("the full node did not respond");
    expect(screen.queryByText(/wallet is empty/)).toBeNull();
  });

  it("shows a tenant the amount that its budget lacks, and no wallets", async () => {
    const budgetShortfalls = [{ owner: "acme", maxFrostPerDay: 1e9, addFrostPerDay: 2.5e8 }];
    await visitWith(({ renewals }) => ({
      funding: null,
      renewals: { ...renewals, budgetShortfalls },
    }));
    await screen.findByText(/acme needs 0.25 WAL more daily budget/);
    expect(screen.queryByRole("region", { name: "Funding" })).toBeNull();
  });

  it("names the source of the prices, and a budget that they have outgrown", async () => {
    const prices = { source: "purchase", storageFrost: 1, writeFrost: 2 };
    const shrunkBudgets = [{ owner: "acme", maxFrostPerDay: 2e9, equivalentFrostPerDay: 6.5e9 }];
    await visitWith(({ renewals }) => ({ renewals: { ...renewals, prices, shrunkBudgets } }));
    await screen.findByText(/daily budget of acme was set to 2\b.* now needs 6\.50? WAL/);
    screen.getByText(/estimated from the last purchase/);
  });

  it("shows what a vault would save with repacking", async () => {
    const repackSavings = [{ vault: "archive", savingFrost: 2.5e8 }];
    await visitWith(({ renewals }) => ({ renewals: { ...renewals, repackSavings } }));
    const table = await findTable("Savings from repacking");
    table.getByText("archive");
    table.getByText("0.25 WAL");
  });

  it("shows a site instead of its vault", async () => {
    await visitPage("/usage", { listVaults });
    await (await findTable("Monthly usage")).findByRole("link", { name: "blog" });
    expect(screen.queryByText("site-blog")).toBeNull();
  });

  it("opens links to a month on the Analytics page", async () => {
    const { router } = await visitPage("/analytics?month=2026-11&owner=acme");
    await expect.poll(getPageStatusText, { timeout: 15_000 }).toContain("spent on storage");
    expect(router.state.location).toMatchObject({
      pathname: "/usage",
      search: { month: "2026-11", owner: "acme" },
    });
  });
});
