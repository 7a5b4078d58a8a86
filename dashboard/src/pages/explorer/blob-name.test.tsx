import { screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import type { Key, Me } from "@wcdn/client";
import { expect, it, vi } from "vitest";
import { mockFile } from "@/demo/fixtures";
import { handlers as overview } from "@/demo/handlers/overview";
import { visitPage } from "@/demo/visit";

const ID = "oJijZZEAU6oBTgTYIG9Z2wyXGt3MVgGiGiXr2VsXmOQ";
const SITE_URL = "blog.sites.example.com/assets/hero.png";
const listOne = () => ({ items: [{ id: ID, by: "ops" }] });

it.each(["/blocks", "/pins"])("%s shows a site URL, and copies the ID", async (path) => {
  const user = userEvent.setup();
  await visitPage(path, { listBlocks: listOne, listPins: listOne });
  await screen.findByText(SITE_URL);
  await user.click(screen.getByRole("button", { name: "Copy ID" }));
  expect(await navigator.clipboard.readText()).toBe(ID);
});

it.each([
  ["/purges", "talks/2026/opening.webm and 2 more"],
  [`/explorer?id=${ID}`, SITE_URL],
  ["/explorer?id=hero", SITE_URL],
])("%s shows %s", async (path, name) => {
  await visitPage(path);
  expect(await screen.findAllByText(name)).not.toEqual([]);
});

it("shows that a blob has several files, and reveals control characters in a URL", async () => {
  const siteUrl = "https://a.example/a%20%E2%80%AEb";
  const items = [mockFile(1, "a", 1, { siteUrl }), mockFile(2, "b", 1)];
  await visitPage("/blocks", { listBlocks: listOne, listFiles: () => ({ items }) });
  await screen.findByText("a.example/a [U+202E]b and other files");
});

it("falls back to the ID if no file has the blob", async () => {
  const listFiles = vi.fn(() => ({ items: [] }));
  await visitPage("/blocks", { listBlocks: listOne, listFiles });
  await waitFor(() => expect(listFiles).toHaveBeenCalledOnce());
  expect(screen.getByTitle(ID)).toBeTruthy();
});

it("uses at most a fifth of the key's rate limit for a long list", async () => {
  const caller = overview.getCaller?.({}) as Me;
  const getCaller = () => ({ ...caller, key: { ...(caller.key as Key), perMinute: 15 } });
  const listFiles = vi.fn(() => ({ items: [mockFile(1, "a.txt", 1)] }));
  await visitPage("/blocks", { getCaller, listFiles });
  await waitFor(() => expect(screen.getAllByText("releases/a.txt")).toHaveLength(3));
  expect(listFiles).toHaveBeenCalledTimes(3);
});
