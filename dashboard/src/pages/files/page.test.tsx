import { screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { mockFile } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

const hostile = `<img src=x onerror="alert(1)">\u202e${"x".repeat(200)}`;
const files = [
  mockFile(1, `in/${hostile}`, 10, { versions: 3, version: 3 }),
  mockFile(2, "b.txt", 20),
];
const listFiles = () => ({ items: files, next: null });

describe("the page of files", () => {
  it("begins with all vaults, and leads into them", async () => {
    const { router } = await visitPage("/files");
    await userEvent.click(await screen.findByRole("link", { name: /talks/ }));
    await waitFor(() => expect(router.state.location.search).toEqual({ vault: "talks" }));
    await screen.findByText("2026/");
  });

  it("begins with a new vault for whoever comes to make one", async () => {
    const { router } = await visitPage("/uploads", { listVaults: () => ({ items: [] }) });
    await userEvent.click(await screen.findByRole("link", { name: "Create vault" }));
    const dialog = within(await screen.findByRole("dialog", { name: "Create a vault" }));
    await userEvent.type(dialog.getByLabelText("Name"), "notes");
    await userEvent.click(dialog.getByRole("button", { name: "Create vault" }));
    await waitFor(() => expect(router.state.location.href).toBe("/files?vault=notes"));
  });

  it("shows names as text, whatever is in them", async () => {
    const { container } = await visitPage("/files?vault=releases&prefix=in/", { listFiles });
    await screen.findByText(hostile.replace("\u202e", "[U+202E]"));
    expect(container.querySelector("img")).toBeNull();
  });

  it("says what is deleted, and where the receipt is", async () => {
    const deleteFiles = vi.fn(() => ({
      purge: { id: "chg_1", by: "ops", kind: "purge", ids: 2 },
      results: [
        { file: files[0]?.id ?? "" },
        { file: "x", error: { code: "NO", message: "it is pinned" } },
      ],
    }));
    const { router } = await visitPage("/files?vault=releases", { listFiles, deleteFiles });
    for (const box of await screen.findAllByRole("checkbox", { name: "Select" })) {
      await userEvent.click(box);
    }
    await userEvent.click(screen.getByRole("button", { name: "Delete" }));
    const dialog = within(await screen.findByRole("dialog"));
    expect(dialog.getByText("Versions").nextSibling?.textContent).toBe("4");
    await userEvent.click(dialog.getByRole("button", { name: "Delete 2 files" }));
    await screen.findByText("it is pinned");
    await userEvent.click(screen.getByRole("button", { name: "View receipt" }));
    await waitFor(() => expect(router.state.location.href).toContain("/purges?id=chg_1"));
  });

  it("goes back to a version", async () => {
    const useVersion = vi.fn(() => files[0] as never);
    await visitPage(`/files?vault=releases&id=${files[0]?.id}`, {
      listFiles,
      getFile: () => files[0] as never,
      listVersions: () => ({
        items: [3, 2, 1].map((version) => ({ ...mockFile(1, "a", 1), version })),
      }),
      useVersion,
    });
    const versions = within(await screen.findByRole("region", { name: "Versions" }));
    await userEvent.click(
      (await versions.findAllByRole("button", { name: "Make current" }))[0] as Element,
    );
    expect(useVersion).toHaveBeenCalledWith({ id: files[0]?.id, body: { version: 2 } });
  });

  it("deletes an old version after a confirmation, but not the current one", async () => {
    const deleteVersion = vi.fn().mockReturnValue({});
    await visitPage(`/files?vault=releases&id=${files[0]?.id}`, {
      listFiles,
      getFile: () => files[0] as never,
      listVersions: () => ({ items: [3, 2].map((version) => mockFile(1, "a", 1, { version })) }),
      deleteVersion,
    });
    await userEvent.click(await screen.findByRole("button", { name: /^Delete version/ }));
    const dialog = within(await screen.findByRole("dialog", { name: /delete version 2/ }));
    expect(deleteVersion).not.toHaveBeenCalled();
    await userEvent.click(dialog.getByRole("button", { name: "Delete version 2" }));
    await screen.findByText("Version 2 deleted");
    expect(deleteVersion).toHaveBeenCalledOnce();
  });

  it("deletes a vault only once the words are typed", async () => {
    const { router } = await visitPage("/files?vault=talks");
    await userEvent.click(await screen.findByRole("button", { name: "More vault actions" }));
    await userEvent.click(await screen.findByRole("menuitem", { name: "Delete vault" }));
    const confirmation = within(await screen.findByRole("dialog"));
    expect(confirmation.getByText("Files").nextSibling?.textContent).toBe("38");
    const action = confirmation.getByRole<HTMLButtonElement>("button", { name: "Delete vault" });
    expect(action.disabled).toBe(true);
    await userEvent.type(confirmation.getByRole("textbox"), "delete vault");
    await userEvent.click(action);
    await waitFor(() => expect(router.state.location.search).toEqual({}));
    expect(screen.queryByRole("link", { name: /talks/ })).toBeNull();
  });

  it("reports a vault deletion that is still running", async () => {
    await visitPage("/files?vault=talks", {
      deleteVault: () => ({ files: 38, changes: [], running: true }),
    });
    await userEvent.click(await screen.findByRole("button", { name: "More vault actions" }));
    await userEvent.click(await screen.findByRole("menuitem", { name: "Delete vault" }));
    const dialog = within(await screen.findByRole("dialog"));
    await userEvent.type(dialog.getByRole("textbox"), "delete vault");
    await userEvent.click(dialog.getByRole("button", { name: "Delete vault" }));
    await screen.findByText(/^Deleting .*talks.* in the background$/);
  });

  it("makes a link that ends", async () => {
    await visitPage("/files?vault=talks");
    await userEvent.click(await screen.findByRole("button", { name: "Create signed URL" }));
    await userEvent.selectOptions(screen.getByLabelText("Expires after"), "1 day");
    expect(screen.getByRole<HTMLButtonElement>("button", { name: "Create URL" }).disabled).toBe(
      true,
    );
    await userEvent.click(screen.getByLabelText(/^Grant access to every file in this vault/));
    await userEvent.click(screen.getByRole("button", { name: "Create URL" }));
    await screen.findByText(/Valid until/);
    expect(screen.getAllByText(/\/cdn\/l\//).length).toBe(4);
  });

  const talks = [1, 2].map((at) => mockFile(at, `${at}.webm`, 1, { vault: "talks" }));

  it.each([`/files?vault=talks&id=${talks[0]?.id}`, `/explorer?id=${talks[0]?.id}`])(
    "offers a signed URL before the labelled blob ID URL of a restricted file at %s",
    async (path) => {
      await visitPage(path, {
        listFiles: () => ({ items: talks }),
        getFile: () => talks[0] as never,
      });
      const warning = await screen.findByText(/public on Walrus until its storage expires/);
      const sign = within(warning.closest("section") as HTMLElement).getByText("Create signed URL");
      expect(sign.compareDocumentPosition(warning)).toBe(Node.DOCUMENT_POSITION_FOLLOWING);
      await userEvent.click(sign);
      expect(within(await screen.findByRole("dialog")).getByText("talks/1.webm")).toBeTruthy();
    },
  );

  it("offers no blob ID URL that edges refuse, and still warns about Walrus", async () => {
    await visitPage(`/files?vault=talks&id=${talks[0]?.id}`, {
      listFiles: () => ({ items: talks }),
      getFile: () => ({ ...talks[0], blobUrl: undefined }) as never,
    });
    await screen.findByText(/public on Walrus until its storage expires/);
    expect(screen.queryByText("By blob ID")).toBeNull();
  });

  it("copies signed URLs for a selection of restricted files", async () => {
    const user = userEvent.setup();
    await visitPage("/files?vault=talks", { listFiles: () => ({ items: talks }) });
    for (const box of await screen.findAllByRole("checkbox", { name: "Select" })) {
      await user.click(box);
    }
    await user.click(screen.getByRole("button", { name: "Copy URLs" }));
    const items = await screen.findAllByRole("menuitem");
    expect(items.at(-1)?.textContent).toBe(
      "URL with the blob ID: public on Walrus until its storage expires",
    );
    await user.click(items[0] as Element);
    const dialog = within(await screen.findByRole("dialog"));
    await user.click(dialog.getByRole("button", { name: "Create URL" }));
    await user.click(await dialog.findByRole("button", { name: "Copy URLs" }));
    expect(await navigator.clipboard.readText()).toMatch(
      /\/cdn\/l\/.*1.webm\n.*\/cdn\/l\/.*2.webm$/,
    );
  });

  it("retries a failed file", async () => {
    await visitPage(`/files?vault=releases&id=${mockFile(8, "", 0).id}`);
    await userEvent.click(await screen.findByRole("button", { name: "Retry" }));
    await screen.findByText(/Retrying the upload of .+ to Walrus/);
    await waitFor(() => expect(screen.queryByRole("button", { name: "Retry" })).toBeNull());
    expect(screen.queryByText(/public on Walrus until its storage expires/)).toBeNull();
  });

  it("shows the URL of a website, and the retention in days", async () => {
    await visitPage("/files?vault=docs");
    const visitSite = await screen.findByRole("link", { name: "Visit site" });
    const url = "https://asia-pacific.cdn.example.com/cdn/n/docs/";
    expect(visitSite.getAttribute("href")).toBe(url);
    expect(screen.getByText(url)).toBeTruthy();
    await screen.findByText("364 days (26 epochs)");
  });
});
