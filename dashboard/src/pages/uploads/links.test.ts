import { expect, it } from "vitest";
import { mockFile } from "@/demo/fixtures";
import { blobUrl, namedUrl } from "./links";

const file = mockFile(1, "a", 1, {
  status: "certified",
  url: "https://cdn.test/name",
  blobUrl: "https://cdn.test/id",
  urlsByName: { eu: "https://eu.test/name", us: "https://us.test/name" },
});

it("prefers the public URL to that of the selected region", () => {
  expect(namedUrl(file, "us")).toBe("https://cdn.test/name");
  expect(blobUrl(file, "us")).toBe("https://cdn.test/id");
  expect(namedUrl({ ...file, url: "https://eu.test/name" }, "us")).toBe("https://us.test/name");
});

it("offers no URL that edges reject", () => {
  expect(namedUrl({ ...file, namesOnly: true })).toBe(file.url);
  expect(blobUrl({ ...file, namesOnly: true })).toBeUndefined();
  expect(namedUrl({ ...file, needsPin: true })).toBeUndefined();
  expect(blobUrl({ ...file, needsPin: true })).toBeUndefined();
  expect(blobUrl({ ...file, blobUrl: "" })).toBeUndefined();
});
