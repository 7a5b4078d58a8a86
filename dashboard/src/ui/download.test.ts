import { expect, it, vi } from "vitest";
import { downloadFile } from "./download";

it("adds a UTF-8 byte order mark to CSV files only", async () => {
  vi.spyOn(HTMLAnchorElement.prototype, "click").mockImplementation(() => {});
  const saved: Blob[] = [];
  URL.createObjectURL = (blob) => `blob:${saved.push(blob as Blob)}`;
  for (const name of ["usage.csv", "audit.jsonl"]) downloadFile(new Blob(["ü"]), name);
  const bytes = saved.map(async (blob) => [...new Uint8Array(await blob.arrayBuffer())]);
  expect(await Promise.all(bytes)).toEqual([
    [0xef, 0xbb, 0xbf, 0xc3, 0xbc],
    [0xc3, 0xbc],
  ]);
});
