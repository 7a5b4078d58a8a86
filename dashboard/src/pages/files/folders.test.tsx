import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { mockFile } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

const link = (name: string) => screen.findByRole("link", { name });

async function select(folder: string) {
  const row = (await link(folder)).closest("tr") as HTMLElement;
  await userEvent.click(within(row).getByRole("checkbox"));
}

describe("the file list", () => {
  it("opens folders and returns through the breadcrumbs", async () => {
    await visitPage("/files?vault=releases");
    const folder = await link("2026-12/");
    await screen.findByText(/1 file could not be stored/);
    expect(screen.queryByText("CHANGELOG.md")).toBeNull();
    await userEvent.click(folder);
    await userEvent.click(await link("nightly/"));
    await link("server-x64.tar.zst");
    const breadcrumbs = within(screen.getByRole("navigation", { name: "Breadcrumbs" }));
    const steps = breadcrumbs.getAllByRole("link").map((item) => item.textContent);
    expect(steps).toEqual(["All vaults", "releases", "2026-12", "nightly"]);
    await userEvent.click(breadcrumbs.getByRole("link", { name: "2026-12" }));
    await link("CHANGELOG.md");
  });

  it("shows nested files in the flat list and in search results", async () => {
    const { unmount } = await visitPage("/files?vault=releases");
    await userEvent.click(await screen.findByLabelText("Flat list"));
    await link("server-x64.tar.zst");
    unmount();
    await visitPage("/files?vault=releases&q=server");
    await link("server-x64.tar.zst");
  });

  it("shows every page of a level, even if a page has only folders", async () => {
    await visitPage("/files?vault=releases", {
      listFiles: ({ cursor, delimiter }) => {
        if (delimiter !== "/") return { items: [] };
        return cursor
          ? { items: [mockFile(1, "z.txt", 1)], folders: ["js/"] }
          : { items: [], folders: ["img/"], next: "2" };
      },
    });
    for (const name of ["img/", "js/", "z.txt"]) await link(name);
  });

  it("applies a bulk action to every file of a selected folder", async () => {
    const files = ["img/a.png", "img/icons/b.png"].map((name, index) => mockFile(index, name, 1));
    const trashFiles = vi.fn(() => ({ results: [] }));
    await visitPage("/files?vault=releases", {
      listFiles: ({ prefix, cursor }) => {
        if (prefix !== "img/") return { items: [], folders: ["img/"] };
        return cursor ? { items: files.slice(1) } : { items: files.slice(0, 1), next: "2" };
      },
      trashFiles,
    });
    await select("img/");
    await userEvent.click(await screen.findByRole("button", { name: "Move to trash" }));
    const ids = files.map(({ id }) => id);
    await waitFor(() => expect(trashFiles).toHaveBeenCalledWith({ body: { files: ids } }));
  });

  it("offers no action on a folder that is too large to load", async () => {
    const items = Array.from({ length: 1_000 }, (_, index) => mockFile(index, `img/${index}`, 1));
    await visitPage("/files?vault=releases", {
      listFiles: ({ prefix }) => (prefix ? { items, next: "2" } : { items: [], folders: ["img/"] }),
    });
    await select("img/");
    await screen.findByText(/contain more than 5,000 files/);
    expect(screen.queryByRole("button", { name: "Move to trash" })).toBeNull();
  });
});
