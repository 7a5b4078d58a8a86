import { fireEvent, screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { MockApiError } from "@/demo/control-plane";
import { mockFile } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";
import { withoutTopFolder } from "./dropped";
import { removeUploads, useUploads } from "./queue";
import { setTransport, type UploadListener, type UploadTarget } from "./send";
import { loadUploads } from "./storage";

/** What is being sent, for tests to decide how it ends. */
const sending = new Map<string, UploadListener & { to: UploadTarget }>();
const file = (name: string, text = "text") => new File([text], name, { lastModified: 7 });
const inFolder = (path: string) =>
  Object.defineProperty(file(path.split("/").at(-1) ?? ""), "webkitRelativePath", { value: path });
const input = (pickerType: string) =>
  document.querySelector(`[data-choose="${pickerType}"]`) as HTMLElement;
const names = () => useUploads.getState().uploads.map(({ name }) => name);
const states = () => useUploads.getState().uploads.map(({ state }) => state);

async function confirm(name: string | RegExp = /^Upload \d/) {
  const button = await screen.findByRole<HTMLButtonElement>("button", { name });
  await waitFor(() => expect(button.disabled).toBe(false));
  await userEvent.click(button);
}

async function upload(pickerType: string, files: File | File[]) {
  await userEvent.upload(input(pickerType), files);
  await confirm();
}

beforeEach(() => {
  removeUploads(useUploads.getState().uploads.map(({ id }) => id));
  sending.clear();
  setTransport({
    send(_, to, listener) {
      sending.set(to.name, { ...listener, to });
      return () => void sending.delete(to.name);
    },
    terminate: async () => {},
  });
});

describe("the page of uploads", () => {
  it.each([
    [250_000_000, "Estimated cost: 0.25 WAL"],
    [null, /Tusky bills/],
    [undefined, /^Could not estimate the cost/],
  ])("uploads only after showing the estimate %s", async (costFrost, text) => {
    let respond = () => {};
    const released = new Promise<void>((resolve) => {
      respond = resolve;
    });
    await visitPage("/uploads?vault=releases", {
      estimateCost: async () => {
        await released;
        if (costFrost === undefined) throw new MockApiError(503, "UNAVAILABLE", "try again");
        return { costFrost, blobs: 1, files: 1, bytes: 4 };
      },
    });
    await waitFor(() => expect(input("files")).toBeTruthy());
    await userEvent.upload(input("files"), file("a"));
    await userEvent.click(await screen.findByRole("button", { name: "Upload 1 file" }));
    respond();
    await screen.findByText(text);
    expect(states()).toEqual([]);
    await confirm();
    expect(states()).toEqual(["sending"]);
  });

  it("reports the files that exceed a limit before they are uploaded", async () => {
    const limits = { oversizedFiles: [0], maxFileBytes: 3, warnings: ["b exceeds the budget"] };
    await visitPage("/uploads?vault=releases", {
      estimateCost: () => ({ costFrost: 1, blobs: 1, files: 2, bytes: 8, ...limits }),
    });
    await waitFor(() => expect(input("files")).toBeTruthy());
    await userEvent.upload(input("files"), [file("a"), file("b")]);
    await screen.findByText(/^1 file will be rejected/);
    expect(screen.getByText("b exceeds the budget")).toBeTruthy();
  });

  it("counts the remaining files, and sends the last one after the other small files", async () => {
    const hints = () => [...sending.values()].map(({ to }) => to.remainingFiles);
    await visitPage("/uploads?vault=releases");
    await waitFor(() => expect(input("files")).toBeTruthy());
    await upload("files", [file("a"), file("b"), file("c")]);
    expect(hints()).toEqual([2, 2]);
    sending.get("b")?.onSuccess();
    sending.get("a")?.onError("broken", "");
    expect(hints()).toEqual([0]);
    sending.get("c")?.onSuccess();
    await upload("files", [file("large", "x".repeat(2 << 20)), file("small")]);
    await upload("files", file("single"));
    expect(hints()).toEqual([1, 1, undefined]);
  });

  it("sends four files at once, and follows each until every region has it", async () => {
    const hostile = '<b onclick="x">"\u202egnp.exe';
    await visitPage("/uploads?vault=releases", {
      getUpload: ({ id }) => ({ id, received: 4, file: mockFile(1, hostile, 4) }),
    });
    await waitFor(() => expect(input("files")).toBeTruthy());
    await upload("files", [
      file(hostile),
      ...["b", "c", "d", "e", "f"].map((value) => file(value)),
    ]);
    expect(states()).toEqual(["sending", "sending", "sending", "sending", "waiting", "waiting"]);
    sending.get(hostile)?.onUrl("/api/v1/uploads/upl_1");
    sending.get(hostile)?.onSuccess();
    expect(states()).toEqual(["sent", "sending", "sending", "sending", "sending", "waiting"]);
    await screen.findByText("Served in 4 regions");
    expect(screen.getByText('<b onclick="x">"[U+202E]gnp.exe')).toBeTruthy();
  });

  it("shows why a file is stalled, and offers its blob URL only after certification", async () => {
    const problem = "main takes no file as large as this";
    let isRaised = false;
    await visitPage("/uploads?vault=releases", {
      getUpload: ({ id }) => {
        const refused = { status: "received", served: [], problem, needsOperator: true };
        const more = isRaised ? {} : refused;
        return { id, received: 4, file: mockFile(1, "film", 4, more) };
      },
    });
    await waitFor(() => expect(input("files")).toBeTruthy());
    await upload("files", file("film"));
    sending.get("film")?.onUrl("/api/v1/uploads/upl_1");
    sending.get("film")?.onSuccess();
    await screen.findByText("Stalled");
    expect(screen.getByText(problem)).toBeTruthy();
    await userEvent.click(screen.getByRole("button", { name: "Copy URL" }));
    await screen.findByText(/^URL with the file name/);
    expect(screen.queryByText(/^URL with the blob ID/)).toBeNull();
    isRaised = true;
    const later = vi.spyOn(Date, "now").mockReturnValue(Date.now() + 11_000);
    await screen.findByText(/^URL with the blob ID/, {}, { timeout: 5_000 });
    later.mockRestore();
  });

  it("retries a failed file, and then offers a signed URL first if its vault is not public", async () => {
    const talk = mockFile(1, "talk", 4, { vault: "talks" });
    let now = { ...talk, status: "failed" };
    await visitPage("/uploads?vault=talks", {
      getUpload: ({ id }) => ({ id, received: 4, file: now }),
      retryFile: () => {
        now = talk;
        return { ...talk, status: "received" };
      },
    });
    await waitFor(() => expect(input("files")).toBeTruthy());
    await upload("files", file("talk"));
    sending.get("talk")?.onUrl("/api/v1/uploads/upl_1");
    sending.get("talk")?.onSuccess();
    await userEvent.click(await screen.findByRole("button", { name: "Retry" }));
    await userEvent.click(await screen.findByRole("button", { name: "Copy URL" }));
    const [first, , last] = await screen.findAllByRole("menuitem");
    expect(first?.textContent).toContain("Signed URL");
    expect(last?.textContent).toContain("public on Walrus until its storage expires");
  });

  it("says why a file was refused, and tries again", async () => {
    await visitPage("/uploads?vault=releases");
    await waitFor(() => expect(input("files")).toBeTruthy());
    await upload("files", file("a.exe"));
    sending.get("a.exe")?.onError("refused", "files of this vault are no programs");
    await screen.findByText("files of this vault are no programs");
    await userEvent.click(screen.getByRole("button", { name: "Retry upload" }));
    expect(states()).toEqual(["sending"]);
  });

  it("goes on after a pause, and with the same file after the page was loaded anew", async () => {
    await visitPage("/uploads?vault=releases");
    await waitFor(() => expect(input("files")).toBeTruthy());
    await upload("files", file("film"));
    sending.get("film")?.onUrl("/api/v1/uploads/upl_9");
    await userEvent.click(screen.getByRole("button", { name: "Pause" }));
    expect(sending.size).toBe(0);
    await userEvent.click(screen.getByRole("button", { name: "Resume" }));
    expect(sending.get("film")?.to.url).toBe("/api/v1/uploads/upl_9");

    window.dispatchEvent(new Event("pagehide"));
    const uploads = loadUploads("4f8k2m9q1r");
    expect(uploads.map(({ state }) => state)).toEqual(["lost"]);
    expect(loadUploads("another")).toEqual([]);
    useUploads.setState({ uploads: uploads.map((upload) => ({ ...upload, id: "after" })) });
    sending.clear();
    await screen.findByText("Choose the file again");
    await upload("files", file("film"));
    expect(useUploads.getState().uploads.length).toBe(1);
    expect(sending.get("film")?.to.url).toBe("/api/v1/uploads/upl_9");
  });

  it("takes what is dropped anywhere", async () => {
    await visitPage("/uploads?vault=releases");
    await waitFor(() => expect(input("files")).toBeTruthy());
    const dataTransfer = { types: ["Files"], items: [], files: [file("dropped")] };
    fireEvent.dragOver(document.body, { dataTransfer });
    expect(screen.getByText(/Drop files to upload them to releases/)).toBeTruthy();
    fireEvent.drop(document.body, { dataTransfer });
    await confirm();
    await vi.waitFor(() => expect(sending.has("dropped")).toBe(true));
  });

  it("leaves encrypted vaults to the terminal", async () => {
    await visitPage("/uploads?vault=backups");
    await screen.findByText(/cannot encrypt files/);
    expect(screen.getByText(/wcdn upload --encrypt/).textContent).toContain("--vault=backups");
    const choose = screen.getByRole("button", { name: "Choose files" });
    expect(choose.hasAttribute("disabled")).toBe(true);
    expect(within(document.body).queryByText(/Drop files to upload/)).toBeNull();
  });

  it("uploads a folder to the root of a website, then links to the site", async () => {
    await visitPage("/uploads?vault=docs", {
      getUpload: ({ id }) => ({ id, received: 4, file: mockFile(1, id, 4, { vault: "docs" }) }),
    });
    await screen.findByText(/Retention: 364 days \(26 epochs\)/);
    await upload("folder", ["dist/index.html", "dist/js/app.js"].map(inFolder));
    expect(names()).toEqual(["index.html", "js/app.js"]);
    const finish = (name: string, id: string) => {
      const upload = sending.get(name);
      upload?.onUrl(`/api/v1/uploads/${id}`);
      upload?.onSuccess();
    };
    finish("index.html", "upl_1");
    await screen.findByText("Served in 4 regions");
    expect(screen.queryByRole("link", { name: "Visit site" })).toBeNull();
    finish("js/app.js", "upl_2");
    const link = await screen.findByRole("link", { name: "Visit site" });
    expect(link.getAttribute("href")).toBe("https://asia-pacific.cdn.example.com/cdn/n/docs/");
  });

  it("keeps the folder's name in other vaults, unless the option is selected", async () => {
    await visitPage("/uploads?vault=releases");
    const option = await screen.findByLabelText(/^Omit the uploaded folder's name/);
    await upload("folder", inFolder("dist/a"));
    await userEvent.click(option);
    await upload("folder", inFolder("dist/b"));
    expect([...sending.keys()]).toEqual(["dist/a", "b"]);
  });

  it("lists the risks before sending anything, and omits litter and skipped files", async () => {
    await visitPage("/uploads?vault=docs");
    await waitFor(() => expect(input("folder")).toBeTruthy());
    const paths = [".env", ".git/HEAD", ".git/refs/main", "id_rsa", "index.html", "Thumbs.db"];
    await userEvent.upload(
      input("folder"),
      paths.map((path) => inFolder(`app/${path}`)),
    );
    const dialog = within(await screen.findByRole("dialog"));
    expect(await dialog.findAllByRole("checkbox", { checked: false })).toHaveLength(3);
    await dialog.findByText(/^Stores 5 files/);
    expect(dialog.getByLabelText(/^Allow \.git\/ sensitive/)).toBeTruthy();
    await userEvent.click(dialog.getByLabelText(/^Allow id_rsa/));
    await userEvent.click(dialog.getByRole("button", { name: "Upload 5 files, skip 1 file" }));
    expect(states()).toEqual([]);
    await userEvent.click(dialog.getByRole("button", { name: "Skip 2 flagged paths" }));
    await confirm("Upload 2 files, skip 4 files");
    expect(names()).toEqual(["id_rsa", "index.html"]);
  });

  it("sends the rule files to the review, and uploads nothing if it fails", async () => {
    await visitPage("/uploads?vault=docs", {
      reviewUpload: ({ body }) => {
        throw new MockApiError(409, "HEADERS_FILE_REFUSED", `refused ${body.headers}`);
      },
    });
    await waitFor(() => expect(input("folder")).toBeTruthy());
    await userEvent.upload(input("folder"), ["dist/_headers", "dist/a"].map(inFolder));
    await screen.findByText("refused text");
    await userEvent.click(screen.getByRole("button", { name: "Upload 2 files" }));
    expect(states()).toEqual([]);
  });

  it("checks a top folder whose name is not stored, and sends nothing on cancel", async () => {
    await visitPage("/uploads?vault=docs");
    await waitFor(() => expect(input("folder")).toBeTruthy());
    await userEvent.upload(input("folder"), inFolder(".ssh/config"));
    const dialog = within(await screen.findByRole("dialog"));
    await dialog.findByLabelText(/^Allow \.ssh\//);
    expect(dialog.getByRole<HTMLButtonElement>("button", { name: /^Upload/ }).disabled).toBe(true);
    await userEvent.click(dialog.getByRole("button", { name: "Skip 1 flagged path" }));
    await dialog.findByRole("button", { name: "Upload 0 files, skip 1 file" });
    await userEvent.click(dialog.getByRole("button", { name: "Cancel" }));
    expect(screen.queryByRole("dialog")).toBeNull();
    expect(states()).toEqual([]);
  });

  it.each([[["index.html", "js/app.js"]], [["css/app.css", "js/app.js"]]])(
    "keeps the paths of a selection that is not one folder: %s",
    (names) => {
      const selected = names.map((name) => ({ name, file: file(name) }));
      expect(withoutTopFolder(selected)).toEqual(selected);
    },
  );
});
