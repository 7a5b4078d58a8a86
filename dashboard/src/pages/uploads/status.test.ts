import { describe, expect, it } from "vitest";
import { mockFile } from "@/demo/fixtures";
import { describeStorageFailure, describeUpload } from "./describe-upload";
import { uploadsStatus } from "./status";
import { appendProgressSample, averageBytesPerSecond, type Upload } from "./upload";

const upload = (part: Partial<Upload>): Upload => ({
  id: crypto.randomUUID(),
  vaultId: "vlt_1",
  vault: "photos",
  name: "a.png",
  size: 1_000,
  modified: 0,
  state: "sending",
  sent: 0,
  perSecond: 0,
  ...part,
});
const served = upload({ state: "sent", sent: 1_000, file: mockFile(1, "a.png", 1_000) });

describe("the sentence of uploads", () => {
  it("says for how long the tab has to be there", () => {
    const two = [upload({ perSecond: 80 }), upload({ state: "waiting" })];
    expect(uploadsStatus([...two, served]).summary).toBe(
      "2 files uploading, about 25 seconds left",
    );
    expect(uploadsStatus([upload({})])).toEqual({
      tone: "ok",
      summary: "1 file uploading",
      detail: "Keep this tab open until the uploads finish.",
    });
  });

  it("names what waits for somebody", () => {
    const refused = upload({ state: "refused", problem: "too large" });
    expect(uploadsStatus([refused, served])).toEqual({
      tone: "warn",
      summary: "1 file needs attention",
    });
    expect(uploadsStatus([refused, upload({})]).summary).toContain("1 file needs attention");
  });

  it("says when the tab can be closed", () => {
    const stored = { ...served.file, status: "storing" } as never;
    const active = upload({ state: "sent", file: stored });
    expect(uploadsStatus([active, served]).detail).toMatch(/^You can close this tab/);
    expect(uploadsStatus([served]).summary).toBe("1 file uploaded and served in every region");
    expect(uploadsStatus([]).summary).toBe("No uploads running in this tab");
    expect(uploadsStatus([]).detail).toContain("waiting for Walrus");
  });
});

describe("an upload", () => {
  it("is served once every region has it", () => {
    const file = mockFile(1, "a.png", 1_000, { served: ["eu-west"] });
    expect(describeUpload(upload({ state: "sent", file }))).toMatchObject({
      title: "Served in 1 of 4 regions",
      detail: "Waiting for asia-pacific, sa-east, us-west",
      stages: [1, 1, 0.25],
    });
    expect(describeUpload(served).title).toBe("Served in 4 regions");
  });

  it("shows the warning for a file that can never be stored", () => {
    const warning = "the publishers accept at most 1 MiB";
    const file = mockFile(1, "film.mp4", 2e7, { status: "received", warning });
    expect(describeUpload(upload({ state: "sent", file }))).toMatchObject({
      tone: "warn",
      detail: warning,
    });
  });

  it("says why no publisher takes it, and when it is tried again", () => {
    const problem = "main takes no file as large as this";
    const now = new Date("2026-12-22T03:12:00Z");
    const nextTryAt = "2026-12-22T03:12:40Z";
    const refused = { status: "received", problem, nextTryAt, needsOperator: true };
    const file = mockFile(1, "film.mp4", 2e7, refused);
    expect(describeStorageFailure(file, now)).toBe(`${problem}. Next retry in 40 seconds.`);
    expect(describeStorageFailure(file, new Date(nextTryAt))).toBe(`${problem}. Retrying now.`);
    const stalled = upload({ state: "sent", file });
    expect(describeUpload(stalled)).toMatchObject({ tone: "warn", title: "Stalled" });
    expect(uploadsStatus([stalled]).summary).toBe("1 file needs attention");
    const failed = { ...file, status: "failed", nextTryAt: null };
    expect(describeUpload(upload({ state: "sent", file: failed }))).toMatchObject({
      tone: "bad",
      detail: `${problem}. Automatic retries have stopped. Fix the error shown, then retry the upload.`,
    });
  });

  it("needs nobody as long as that passes by itself, whatever the words are", () => {
    const problem = "main is asleep";
    const nextTryAt = "2026-12-22T03:12:40Z";
    const file = mockFile(1, "a.png", 1_000, { status: "received", problem, nextTryAt });
    const active = upload({ state: "sent", file });
    expect(uploadsStatus([active])).toEqual({
      tone: "ok",
      summary: "1 file processing",
      detail: expect.stringMatching(/^You can close this tab/),
    });
    expect(describeUpload(active)).toMatchObject({ tone: "ok", title: "Uploaded" });
    expect(describeUpload(active).detail).toContain(problem);
    const stalled = upload({ state: "sent", file: { ...file, needsOperator: true } });
    expect(uploadsStatus([stalled]).summary).toBe("1 file needs attention");
  });

  it("has the speed of the last seconds, not that of the whole time", () => {
    const early = appendProgressSample([], { at: 0, sent: 0 });
    const late = appendProgressSample(appendProgressSample(early, { at: 20_000, sent: 100 }), {
      at: 22_000,
      sent: 1_100,
    });
    expect(averageBytesPerSecond(late)).toBe(500);
    expect(averageBytesPerSecond(early)).toBe(0);
  });
});
