import { screen, within } from "@testing-library/react";
import { describe, expect, it } from "vitest";
import { MockApiError } from "@/demo/control-plane";
import { mockCaller } from "@/demo/fixtures";
import { getPageStatusText, visitPage } from "@/demo/visit";

const [OLD, NEW] = ["A".repeat(43), "B".repeat(43)] as const;
const listTop = () => ({
  items: [
    { name: NEW, file: "site/index.html", requests: 72, bytes: 1 },
    { name: OLD, file: "site/index.html", requests: 9, bytes: 1 },
    { name: "C".repeat(43), file: "site/logo.svg", requests: 5, bytes: 1 },
  ],
});
const listVersions = () =>
  ({
    items: [
      { version: 2, blobId: NEW },
      { version: 1, blobId: OLD },
    ],
  }) as never;

const getCaller = () => mockCaller({ owners: ["acme"] });
const none = () => ({ items: [] });

describe("the Overview page", () => {
  it("shows a tenant its sites, vaults, spend and suspensions, but not the network", async () => {
    await visitPage("/", { getCaller });
    await within(screen.getByRole("region", { name: "Sites" })).findByText("blog");
    await screen.findByRole("table", { name: "Vaults" });
    await screen.findByText("33.1684 WAL");
    await screen.findByText(/talks is suspended/);
    expect(screen.getByRole("button", { name: "Deploy folder" })).toBeTruthy();
    expect(screen.queryByText(/^(Regions|Needs attention|Recent events|Health)$/)).toBeNull();
  });

  it("shows an operator each answer of the health report with its state", async () => {
    const health = {
      state: "critical",
      summary: "In short",
      serving: { state: "warning", summary: "Region eu is drained.", details: ["Second fact."] },
      funding: { state: "unknown", summary: "No wallets.", details: [] },
      backups: { state: "critical", summary: "Overdue.", details: [] },
      jobs: { state: "ok", summary: "None is failing.", details: [] },
    };
    await visitPage("/", { getStatus: () => ({ health }) as never });
    const panel = within(await screen.findByRole("region", { name: "Health" }));
    expect(getPageStatusText()).toBe("In short");
    expect(panel.getAllByRole("term").map((term) => term.parentElement?.textContent)).toEqual([
      "ServingWarningRegion eu is drained. Second fact.",
      "FundingUnknownNo wallets. ",
      "BackupsCriticalOverdue. ",
      "JobsOKNone is failing. ",
    ]);
    expect(panel.getByText("Unknown").className).toContain("text-warn");
  });

  it("says that the health is unknown if the status cannot be read", async () => {
    const getStatus = () => {
      throw new MockApiError(403, "SCOPE_MISSING", "rejected");
    };
    await visitPage("/", { getStatus });
    await screen.findByText("Health unknown");
  });

  it("offers a new tenant a first step instead of empty charts", async () => {
    await visitPage("/", { getCaller, listSites: none, listVaults: none });
    const panel = within(await screen.findByRole("region", { name: "Get started" }));
    expect(panel.getByRole("button", { name: "Deploy folder" })).toBeTruthy();
    expect(getPageStatusText()).toBe("No sites or vaults yet");
    expect(screen.queryByText("Hit rate")).toBeNull();
  });

  it("does not offer a deploy to a key that has no site and cannot create one", async () => {
    await visitPage("/", { getCaller: () => mockCaller({ vaults: ["docs"] }), listSites: none });
    await screen.findByText("No sites yet.");
    expect(screen.queryByRole("button", { name: "Deploy folder" })).toBeNull();
  });

  it("has its name as the heading, and the status below", async () => {
    await visitPage("/");
    expect(screen.getByRole("heading", { level: 1 }).textContent).toBe("Overview");
    await expect.poll(getPageStatusText, { timeout: 15_000 }).toContain("Serving with warnings");
  });

  it("shows request counts, and versions only for a repeated file name", async () => {
    await visitPage("/", { listTop, listVersions });
    await screen.findByText("version 2");
    await screen.findByText("version 1");
    const rows = within(screen.getByRole("table", { name: "Top files" })).getAllByRole("row");
    const cells = rows
      .slice(1)
      .map((row) => [...row.children].slice(0, 2).map((item) => item.textContent?.trim()));
    expect(cells).toEqual([
      ["site/index.htmlversion 2", "72"],
      ["site/index.htmlversion 1", "9"],
      ["site/logo.svg", "5"],
    ]);
  });

  it("shows short IDs for a repeated file name if the versions are unavailable", async () => {
    const missing = () => {
      throw new MockApiError(404, "FILE_UNKNOWN", "file not found");
    };
    await visitPage("/analytics", { listTop, listVersions: missing });
    expect(await screen.findByText("AAAAAA…AAAAA")).toBeTruthy();
  });

  it("resolves the vault ID of an event to its name", async () => {
    const entry = {
      seq: 1,
      action: "link.create",
      outcome: "done",
      target: "vlt_06h9",
      detail: {},
    };
    await visitPage("/", {
      listAudit: () => ({ items: [entry] }) as never,
      getVault: () => ({ name: "photos" }) as never,
    });
    expect(await screen.findByText("Signed URL created for vault photos")).toBeTruthy();
  });
});
