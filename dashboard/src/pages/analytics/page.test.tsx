import { screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it } from "vitest";
import { mockCaller } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

describe("the page of analytics", () => {
  it("keeps in its address what is looked at", async () => {
    const { router } = await visitPage("/analytics?range=24h");
    await userEvent.click(await screen.findByRole("button", { name: "Referrers" }));
    await waitFor(() =>
      expect(router.state.location.search).toEqual({ range: "24h", top: "referrer" }),
    );
    expect(await screen.findByText("news.example.org")).toBeTruthy();
  });

  it("shows a vault's failing paths with their status", async () => {
    await visitPage("/analytics?vault=photos&top=failure");
    const row = (await screen.findByText("blog/old.css")).closest("tr");
    expect(row?.textContent).toContain("404");
    expect(row?.textContent).not.toContain("~");
  });

  it("marks the bytes of a vault's referrers as estimates", async () => {
    await visitPage("/analytics?vault=photos&top=referrer&by=bytes");
    const row = (await screen.findByText("news.example.org")).closest("tr");
    expect(row?.textContent).toMatch(/~[\d.]+\sGi?B/);
  });

  it("shows the share of requests served from disk", async () => {
    await visitPage("/analytics");
    const meter = await screen.findByRole("meter", { name: "Disk" });
    expect(meter.getAttribute("aria-valuenow")).toBe("15");
  });

  it("asks about one thing alone", async () => {
    const query: unknown[] = [];
    await visitPage("/analytics?vault=photos&region=eu-west", {
      listTop: (getParams) => {
        query.push(getParams);
        return { items: [] };
      },
    });
    expect(await screen.findByText("photos")).toBeTruthy();
    await waitFor(() => expect(query[0]).toMatchObject({ kind: "content", vault: "photos" }));
    expect(query[0]).not.toHaveProperty("region");
  });

  it("leads from a name to its file", async () => {
    await visitPage("/analytics?top=name");
    const link = await screen.findByRole("link", { name: "releases/latest/desktop.dmg" });
    const { pathname, searchParams } = new URL((link as HTMLAnchorElement).href);
    expect([pathname, searchParams.get("vault"), searchParams.get("q")]).toEqual([
      "/files",
      "releases",
      "latest/desktop.dmg",
    ]);
  });

  it("shows names of strangers as the text that they are", async () => {
    const { container } = await visitPage("/analytics");
    expect(await screen.findByText(`drop/"><img src=x onerror=alert(1)>.png`)).toBeTruthy();
    expect(container.querySelector("img, b[onclick]")).toBeNull();
  });
});

it.each([
  ["a tenant", "/analytics?measure=p95", ["acme"]],
  ["a vault", "/analytics?vault=photos&range=15m", []],
  ["a site", "/sites?site=blog&tab=traffic", []],
])("shows only the hourly metrics that are recorded for %s", async (_, url, owners) => {
  await visitPage(url, { getCaller: () => mockCaller({ owners }) });
  await screen.findByText(/^per hour/);
  screen.getByText("Last 24 hours");
  expect(screen.queryAllByText(/Hit rate|TTFB|Error rate|Unique viewers/)).toEqual([]);
});
