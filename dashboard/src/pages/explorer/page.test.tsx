import { screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { DAY, mockCaller, mockFile } from "@/demo/fixtures";
import { HOSTILE_STRINGS } from "@/demo/hostile";
import { getPageStatusText, visitPage } from "@/demo/visit";

const BLOB = "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8";

/** Explains an ID that edges refuse. */
const refusal = (reason: string, summary: string, vault: string | null) => ({
  url: `https://cdn.example/cdn/${BLOB}`,
  status: 403,
  code: "NOT_SERVED_HERE",
  reason,
  summary,
  vault,
  notes: [],
  redirects: [],
  fixes: [],
});

const findIdResponse = async () =>
  within(await screen.findByRole("region", { name: "Response to a request by ID" }));

describe("the explorer", () => {
  it("says who has a blob, and tests a way to it when told to", async () => {
    await visitPage(`/explorer?id=${BLOB}`);
    expect(await screen.findByText(/cached in 3 of 4 regions/)).toBeTruthy();
    const user = userEvent.setup();
    await user.click(await screen.findByRole("button", { name: "Test 4 regions" }));
    const paths = await screen.findByRole("table", { name: "Request path" });
    expect(await within(paths).findByText("212")).toBeTruthy();
    expect(await screen.findByText(/^HTTP 206/)).toBeTruthy();
  });

  it("says which files here are a blob, or were, and when it ends", async () => {
    const endsAt = new Date(Date.now() + 83.5 * DAY).toISOString();
    const blobId = `other${BLOB.slice(5)}`;
    const file = mockFile(1, "talk.webm", 9, { vault: "talks", blobId, endsAt });
    await visitPage(`/explorer?id=${BLOB}`, {
      listFiles: ({ blobId, trashed }) => {
        expect(blobId).toBe(BLOB);
        return { items: trashed ? [] : [file] };
      },
      listVersions: () => ({ items: [file, { ...file, version: 1, blobId: BLOB }] }),
    });
    expect(await screen.findByText("talks/talk.webm")).toBeTruthy();
    expect(screen.getByText("not the current version")).toBeTruthy();
    expect(await screen.findByText("in 83 days", { exact: false, selector: "time" })).toBeTruthy();
    expect(
      await screen.findByText(/This blob's storage on Walrus expires on .* \(in 83 days\)\./),
    ).toBeTruthy();
  });

  it("shows what a site serves at a URL, and not the ID in its path", async () => {
    const url = `https://shop.example/cdn/other${BLOB.slice(5)}`;
    const requested = new Set<string>();
    await visitPage(`/explorer?id=${encodeURIComponent(url)}`, {
      explain: ({ id }) => {
        requested.add(id);
        return { id: BLOB, blocked: false, pinned: false, nodes: [], resolvedByHost: true };
      },
    });
    expect(await screen.findByText("Blob ID")).toBeTruthy();
    expect([...requested]).toEqual([url, BLOB]);
  });

  it("opens a link with a decimal blob ID", async () => {
    const decimal =
      "115266429928251495341554418733506437537355316002977678939293217155078572499932";
    const requested = new Set<string>();
    await visitPage(`/explorer?id=${decimal}`, {
      explain: ({ id }) => {
        requested.add(id);
        return { id, blocked: false, pinned: false, nodes: [], resolvedByHost: false };
      },
    });
    expect(await screen.findByText("Blob ID")).toBeTruthy();
    expect(screen.getByDisplayValue(decimal)).toBeTruthy();
    expect([...requested]).toEqual(["3GPQL3HZNnFhN_F7l5Aa-X1VOtAKwIsg9zuWk8R81v4"]);
  });

  it.each(["2024", "1.10", "1e3", "true"])("opens a link that searches for %s", async (text) => {
    await visitPage(`/explorer?id=${text}`);
    expect(await screen.findByDisplayValue(text)).toBeTruthy();
  });

  it("shows the cause and the fix of a failing URL as text", async () => {
    const url = "https://cdn.example/cdn/n/photos/cat.jpg";
    const { container } = await visitPage(`/explorer?id=${encodeURIComponent(url)}`, {
      explain: vi.fn().mockRejectedValue(new Error("matches no file")),
      explainUrl: ({ body }) => ({
        url: body.url,
        status: 404,
        reason: "FILE_TRASHED",
        summary: "The file is in the trash.",
        file: HOSTILE_STRINGS.markup,
        notes: [],
        redirects: [],
        fixes: [{ description: "Restore it", command: "wcdn files restore --wait fil_1" }],
      }),
    });
    expect(await screen.findByText("The file is in the trash.")).toBeTruthy();
    expect(screen.getByText("wcdn files restore --wait fil_1")).toBeTruthy();
    expect(getPageStatusText()).toContain("returns 404");
    expect(container.querySelector("img")).toBeNull();
  });

  it.each([
    refusal("VAULT_NOT_PUBLIC", "The vault is not public.", "invoices"),
    refusal("ID_WITHDRAWN", "Its file was deleted.", null),
  ])("shows the vault of a refused ID and the cause $reason, and no URL", async (explanation) => {
    const explainUrl = vi.fn(() => explanation);
    await visitPage(`/explorer?id=${BLOB}`, { explainUrl });
    const panel = await findIdResponse();
    panel.getByText("403 NOT_SERVED_HERE");
    panel.getByText(explanation.summary);
    expect(panel.queryByText("Vault")?.nextSibling?.textContent ?? null).toBe(explanation.vault);
    expect(explainUrl).toHaveBeenCalledWith({ body: { url: `/cdn/${BLOB}` } });
    await screen.findByText(/A request by ID returns 403\./);
    expect(screen.queryByRole("link", { name: "Open URL" })).toBeNull();
  });

  it("explains an ID to a tenant, which cannot read the cache status", async () => {
    await visitPage(`/explorer?id=${BLOB}`, {
      getCaller: () => mockCaller({ owners: ["acme"] }),
      explainUrl: () => refusal("VAULT_NOT_PUBLIC", "The vault is not public.", "invoices"),
    });
    (await findIdResponse()).getByText("invoices");
    expect(getPageStatusText()).toContain("A request by ID returns 403.");
    expect(screen.queryByText(/does not have permission/)).toBeNull();
  });

  it("labels a fully verified copy as verified, not as full memory", async () => {
    await visitPage(`/explorer?id=${BLOB}`);
    expect(await screen.findAllByText("in memory, verified")).not.toHaveLength(0);
    expect(screen.queryByText(/memory, full/)).toBeNull();
  });

  it("shows whole and partial copies on disk", async () => {
    await visitPage(`/explorer?id=${BLOB}`);
    expect(await screen.findByText("on disk, verified")).toBeTruthy();
    expect(screen.getByText("partly on disk, verified")).toBeTruthy();
    expect(screen.getByText(/, from disk on 2 edges and from Redis in 3 regions/)).toBeTruthy();
  });

  it("says what a purge removes before it does", async () => {
    const purged = vi.fn(() => ({ purge: { id: "chg_1", kind: "purge", ids: 1, by: "me" } }));
    await visitPage(`/explorer?id=${BLOB}`, { purgeOne: purged });
    const user = userEvent.setup();
    await user.click(await screen.findByRole("button", { name: "Purge" }));
    const confirmation = await screen.findByRole("dialog");
    expect(within(confirmation).getByText("Edges with a copy").nextSibling?.textContent).toBe("7");
    expect(purged).not.toHaveBeenCalled();
    await user.click(within(confirmation).getByRole("button", { name: "Purge 1 blob" }));
    await vi.waitFor(() => expect(purged).toHaveBeenCalledOnce());
  });

  it("finds files by a part of their names, whatever those are", async () => {
    const items = Object.values(HOSTILE_STRINGS).map((name, index) => ({
      id: `fil_${index}`,
      name,
      size: 1,
    }));
    const { container } = await visitPage("/explorer?id=inv", {
      listFiles: () => ({ items }) as never,
    });
    expect(await screen.findByText(HOSTILE_STRINGS.markup)).toBeTruthy();
    expect(getPageStatusText()).toContain("4 files match");
    expect(container.querySelector("img")).toBeNull();
  });
});
