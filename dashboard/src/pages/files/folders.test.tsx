import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { stored } from "@/demo/holdings";
import { visit } from "@/demo/visit";
import { groupByFolder } from "./folders";

const files = ["a.txt", "css/app.css", "img/a.png", "img/icons/b.png"].map((name, at) =>
  stored(at, name, 1),
);
const link = (name: string) => screen.findByRole("link", { name });

describe("groupByFolder", () => {
  const names = (prefix: string) => groupByFolder(files, prefix, false).map(({ name }) => name);

  it("lists the folders of one level before its files", () => {
    expect(names("")).toEqual(["css/", "img/", "a.txt"]);
    expect(names("img/")).toEqual(["img/icons/", "img/a.png"]);
    expect(names("im")).toEqual(["img/"]);
  });

  it("marks only the last folder as partial while there are more pages", () => {
    const rows = groupByFolder(files, "", true);
    expect(rows).toMatchObject([{ isPartial: false }, { isPartial: true }, { name: "a.txt" }]);
  });
});

describe("the file list", () => {
  it("opens folders and returns through the breadcrumbs", async () => {
    await visit("/files?vault=releases");
    const folder = await link("2026-12/");
    expect(folder.closest("tr")?.textContent).toContain("9 files");
    expect(folder.closest("tr")?.textContent).toContain("1 failed");
    expect(screen.queryByText("CHANGELOG.md")).toBeNull();
    await userEvent.click(folder);
    await userEvent.click(await link("nightly/"));
    await link("server-x64.tar.zst");
    const breadcrumbs = within(screen.getByRole("navigation", { name: "Breadcrumbs" }));
    const steps = breadcrumbs.getAllByRole("link").map((it) => it.textContent);
    expect(steps).toEqual(["All vaults", "releases", "2026-12", "nightly"]);
    await userEvent.click(breadcrumbs.getByRole("link", { name: "2026-12" }));
    await link("CHANGELOG.md");
  });

  it("shows nested files in the flat list and in search results", async () => {
    const { unmount } = await visit("/files?vault=releases");
    await userEvent.click(await screen.findByLabelText("Flat list"));
    await link("server-x64.tar.zst");
    unmount();
    await visit("/files?vault=releases&q=server");
    await link("server-x64.tar.zst");
  });

  it("applies a bulk action to every file of a selected folder", async () => {
    const trashFiles = vi.fn(() => ({ results: [] }));
    await visit("/files?vault=releases", { listFiles: () => ({ items: files }), trashFiles });
    const row = (await link("img/")).closest("tr") as HTMLElement;
    await userEvent.click(within(row).getByRole("checkbox"));
    await userEvent.click(screen.getByRole("button", { name: "Move to trash" }));
    const ids = files.slice(2).map(({ id }) => id);
    await waitFor(() => expect(trashFiles).toHaveBeenCalledWith({ body: { files: ids } }));
  });

  it("loads a large folder on request, and offers no action on part of it", async () => {
    const listFiles = vi.fn(({ cursor }: { cursor?: string }) =>
      cursor ? { items: [stored(9, "js/app.js", 1)] } : { items: files, next: "2" },
    );
    await visit("/files?vault=releases", { listFiles });
    const row = (await link("img/")).closest("tr") as HTMLElement;
    expect(row.textContent).toContain("at least 2 files");
    await userEvent.click(within(row).getByRole("checkbox"));
    expect(screen.queryByRole("button", { name: "Move to trash" })).toBeNull();
    expect(listFiles.mock.calls.some(([{ cursor }]) => cursor)).toBe(false);
    await userEvent.click(screen.getByRole("button", { name: "Load more files" }));
    await link("js/");
    expect(screen.getByRole("button", { name: "Move to trash" })).toBeTruthy();
  });
});
