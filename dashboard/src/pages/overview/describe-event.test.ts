import type { AuditEntry } from "@wcdn/client";
import { describe, expect, it } from "vitest";
import { describeEvent, type EventContext, singleBlobId } from "./describe-event";

const BLOB = "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8";
const CHANGE = "chg_06h9wbtf809n7bcqhzwpc5fs";

/** As the control plane writes it down. */
function entry(action: string, detail: object = {}, more: Partial<AuditEntry> = {}): AuditEntry {
  const context = { seq: 1, class: "operation", outcome: "done", count: 1, hash: "", previous: "" };
  return { ...context, action, detail, target: CHANGE, ...more } as AuditEntry;
}

const statusText = (
  action: string,
  detail: object,
  context?: EventContext,
  target: string = CHANGE,
) => describeEvent(entry(action, detail, { target }), context).summary;

describe("the latest events", () => {
  it("name a file, and never an id", () => {
    const one = { ids: 1, files: 1, some: [BLOB], change: CHANGE };
    expect(statusText("certify", one, { file: "handbook.pdf" })).toBe(
      "handbook.pdf stored on Walrus",
    );
    expect(statusText("certify", { ...one, files: 12 })).toBe("12 files stored on Walrus");
    expect(statusText("pin", one, { file: "intro.webm" })).toBe("intro.webm pinned");
    expect(statusText("pin", one)).toBe("1 blob pinned");
    const regions = ["eu-west", "us-west"];
    expect(statusText("file.serve", { files: 1, regions, some: [BLOB] }, { file: "a.png" })).toBe(
      "a.png available in 2 regions",
    );
    expect(
      statusText("file.upload", { name: "a.png", version: 3 }, {}, "fil_06h9wbsrzy6eg7r43nsfexdg"),
    ).toBe("a.png uploaded as version 3");
    expect(statusText("link.create", {}, { name: "photos" }, "vlt_06h9")).toBe(
      "Signed URL created for vault photos",
    );
    expect(statusText("link.create", {}, {}, "vlt_06h9")).toBe("Signed URL created for a vault");
    expect(statusText("file.trash", {}, {}, "fil_06h9")).toBe("A file moved to the trash");
    expect(statusText("webhook.update", { after: { name: "ci" } })).toBe("Webhook ci updated");
    expect(statusText("site.deploy", { site: "blog" }, { name: "site-blog" })).toBe(
      "Site blog deployed",
    );
    expect(statusText("custom.later", { name: "x" })).toBe("Custom later: x");
  });

  it("say how many nodes have answered to a purge", () => {
    const nodes = { done: 13, all: 14 };
    expect(statusText("purge", { ids: 3, some: [BLOB] }, { nodes })).toBe(
      "Purged 3 blobs on 13 of 14 edges",
    );
    expect(statusText("purge", { all: true })).toBe("Purged everything");
    expect(statusText("purge", { files: 'vault "photos"' })).toBe('Purged vault "photos"');
  });

  it("say why something went wrong", () => {
    const problem = "publisher-1 takes no file as large as this";
    expect(describeEvent(entry("file.delay", { blobs: 1, problem }), { file: "film.mp4" })).toEqual(
      {
        summary: "Storing film.mp4 on Walrus is delayed",
        note: problem,
        isWarning: true,
      },
    );
    expect(
      describeEvent(entry("pin", {}, { outcome: "refused", target: "SCOPE_MISSING" })),
    ).toEqual({
      summary: "Pin request rejected: API key lacks the required scope",
      note: "SCOPE_MISSING",
      isWarning: true,
    });
    const refused = entry("key.refused", {}, { outcome: "refused", target: "API_KEY_EXPIRED" });
    expect(describeEvent(refused).summary).toBe("API request rejected: expired API key");
    const pool = (ejected: boolean) => ({ origins: [{ name: "baltic", ejected, reason: "lies" }] });
    expect(describeEvent(entry("origins", { before: pool(false), after: pool(true) }))).toEqual({
      summary: "Origin baltic ejected",
      note: "lies",
      isWarning: true,
    });
    expect(statusText("origins", { before: pool(true), after: pool(false) })).toBe(
      "Origin baltic restored",
    );
    expect(statusText("origins", { before: null, after: pool(true) })).toBe("Origin pool updated");
  });

  it("are about one blob if that is all", () => {
    expect(singleBlobId(entry("pin", { ids: 1, some: [BLOB] }))).toBe(BLOB);
    expect(singleBlobId(entry("purge", { ids: 3, some: [BLOB] }))).toBeUndefined();
    expect(singleBlobId(entry("file.fail", { blobs: 1 }, { target: BLOB }))).toBe(BLOB);
    expect(singleBlobId(entry("key.create", { name: "ci" }))).toBeUndefined();
  });

  it("show what hides in names", () => {
    expect(statusText("file.upload", { name: "invoice\u202efdp.exe" })).toBe(
      "invoice[U+202E]fdp.exe uploaded",
    );
  });
});
