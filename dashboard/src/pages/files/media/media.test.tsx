import { act, fireEvent, screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import type { File, Vault } from "@wcdn/client";
import { expect, it, vi } from "vitest";
import { queryClient } from "@/api/queries";
import { mockFile, vault } from "@/demo/fixtures";
import { visitPage } from "@/demo/visit";

const photo = mockFile(1, "a #1.jpg", 10, { contentType: "image/jpeg" });
const pending = mockFile(2, "b.png", 10, { contentType: "image/png", status: "received" });
const video = mockFile(3, "c.mp4", 10, { contentType: "video/mp4" });
const SIGNED = "https://edge.test/cdn/l/signature/releases/";
const sources = () => Array.from(document.querySelectorAll("img"), ({ src }) => src);

async function visit(settings: Partial<Vault>, open?: File) {
  const createLink = vi.fn().mockReturnValue({ urls: { local: SIGNED } });
  await visitPage(`/files?vault=releases${open ? `&id=${open.id}` : ""}`, {
    listVaults: () => ({ items: [vault("releases", 3, 30, settings)] }),
    listFiles: () => ({ items: [photo, pending, video], next: null }),
    getFile: () => open ?? photo,
    listVersions: () => ({ items: [] }),
    createLink,
  });
  await screen.findByText("b.png");
  return createLink;
}

it("signs one URL for all thumbnails of a private vault", async () => {
  const createLink = await visit({ access: "private", resizeImages: true });
  await waitFor(() => expect(sources()).toHaveLength(2));
  expect(sources()).toContain(`${SIGNED}a%20%231.jpg?v=${photo.id}.1&width=64&format=auto`);
  expect(createLink).toHaveBeenCalledOnce();
});

it("keeps signed URLs when the page refreshes its data", async () => {
  const createLink = await visit({ access: "private", resizeImages: true }, photo);
  await waitFor(() => expect(sources()).toHaveLength(3));
  createLink.mockClear();
  await act(() => queryClient.invalidateQueries());
  expect(createLink).not.toHaveBeenCalled();
});

it("loads a full-size image only on request", async () => {
  const createLink = await visit({ access: "public", resizeImages: false }, photo);
  const show = await screen.findByRole("button", { name: "Show preview" });
  expect(sources()).toEqual([]);
  await userEvent.click(show);
  await screen.findByAltText("File preview");
  expect(createLink).not.toHaveBeenCalled();
});

it("signs only the previewed video, and offers a retry if it fails", async () => {
  const createLink = await visit({ access: "private", resizeImages: false }, video);
  await userEvent.click(await screen.findByRole("button", { name: "Show preview" }));
  fireEvent.error(await screen.findByLabelText("File preview"));
  await screen.findByRole("button", { name: "Retry preview" });
  const body = { vault: video.vaultId, path: video.name, covers: "file" };
  expect(createLink).toHaveBeenCalledWith({ body });
});
