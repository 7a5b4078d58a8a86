import { fireEvent, screen, waitFor, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { beforeEach, describe, expect, it, vi } from "vitest";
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
const states = () => useUploads.getState().uploads.map(({ state }) => state);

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
  it("sends four files at once, and follows each until every region has it", async () => {
    const hostile = '<b onclick="x">"\u202egnp.exe';
    await visitPage("/uploads?vault=releases", {
      getUpload: ({ id }) => ({ id, received: 4, file: mockFile(1, hostile, 4) }),
    });
    await waitFor(() => expect(input("files")).toBeTruthy());
    await userEvent.upload(input("files"), [
      file(hostile),
      ...["b", "c", "d", "e"].map((value) => file(value)),
    ]);
    expect(states()).toEqual(["sending", "sending", "sending", "sending", "waiting"]);
    sending.get(hostile)?.onUrl("/api/v1/uploads/upl_1");
    sending.get(hostile)?.onSuccess();
    expect(states()).toEqual(["sent", "sending", "sending", "sending", "sending"]);
    await screen.findByText("Served in 4 regions");
    expect(screen.getByText('<b onclick="x">"[U+202E]gnp.exe')).toBeTruthy();
  });

  it("says what keeps a file from Walrus, offers no link to it, and asks on", async () => {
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
    await userEvent.upload(input("files"), file("film"));
    sending.get("film")?.onUrl("/api/v1/uploads/upl_1");
    sending.get("film")?.onSuccess();
    await screen.findByText("Stalled");
    expect(screen.getByText(problem)).toBeTruthy();
    expect(screen.queryByText("Copy URL")).toBeNull();
    isRaised = true;
    const later = vi.spyOn(Date, "now").mockReturnValue(Date.now() + 11_000);
    await screen.findByText("Copy URL", {}, { timeout: 5_000 });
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
    await userEvent.upload(input("files"), file("talk"));
    sending.get("talk")?.onUrl("/api/v1/uploads/upl_1");
    sending.get("talk")?.onSuccess();
    await userEvent.click(await screen.findByRole("button", { name: "Retry" }));
    await userEvent.click(await screen.findByRole("button", { name: "Copy URL" }));
    const [first, , last] = await screen.findAllByRole("menuitem");
    expect(first?.textContent).toContain("Signed URL");
    expect(last?.textContent).toContain("public and permanent");
  });

  it("says why a file was refused, and tries again", async () => {
    await visitPage("/uploads?vault=releases");
    await waitFor(() => expect(input("files")).toBeTruthy());
    await userEvent.upload(input("files"), file("a.exe"));
    sending.get("a.exe")?.onError("refused", "files of this vault are no programs");
    await screen.findByText("files of this vault are no programs");
    await userEvent.click(screen.getByRole("button", { name: "Retry upload" }));
    expect(states()).toEqual(["sending"]);
  });

  it("goes on after a pause, and with the same file after the page was loaded anew", async () => {
    await visitPage("/uploads?vault=releases");
    await waitFor(() => expect(input("files")).toBeTruthy());
    await userEvent.upload(input("files"), file("film"));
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
    await userEvent.upload(input("files"), file("film"));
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
    await userEvent.upload(input("folder"), ["dist/index.html", "dist/js/app.js"].map(inFolder));
    expect([...sending.keys()]).toEqual(["index.html", "js/app.js"]);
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
    await userEvent.upload(input("folder"), inFolder("dist/a"));
    await userEvent.click(option);
    await userEvent.upload(input("folder"), inFolder("dist/b"));
    expect([...sending.keys()]).toEqual(["dist/a", "b"]);
  });

  it("lists sensitive files before sending anything, and skips those not selected", async () => {
    await visitPage("/uploads?vault=docs");
    await waitFor(() => expect(input("folder")).toBeTruthy());
    const paths = [".env", ".git/HEAD", ".git/refs/main", "ca.pem", "index.html"];
    await userEvent.upload(
      input("folder"),
      paths.map((path) => inFolder(`app/${path}`)),
    );
    const dialog = within(await screen.findByRole("dialog"));
    expect(states()).toEqual([]);
    expect(dialog.getAllByRole("checkbox", { checked: false })).toHaveLength(3);
    expect(dialog.getByLabelText("app/.git/ (version control data)")).toBeTruthy();
    expect(dialog.getByRole("button", { name: "Upload 1 file, skip 4 files" })).toBeTruthy();
    await userEvent.click(dialog.getByLabelText(/ca\.pem/));
    await userEvent.click(dialog.getByRole("button", { name: "Upload 2 files, skip 3 files" }));
    expect([...sending.keys()]).toEqual(["ca.pem", "index.html"]);
  });

  it("checks a top folder whose name is not stored, and sends nothing on cancel", async () => {
    await visitPage("/uploads?vault=docs");
    await waitFor(() => expect(input("folder")).toBeTruthy());
    await userEvent.upload(input("folder"), inFolder(".ssh/config"));
    const dialog = within(await screen.findByRole("dialog"));
    expect(dialog.getByRole<HTMLButtonElement>("button", { name: /^Upload/ }).disabled).toBe(true);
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
