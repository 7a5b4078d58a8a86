/** Uploads that go nowhere: a few are under way when the demo begins, and what is dropped on the page joins them. */

import type { File as Stored } from "@wcdn/client";
import { useSession } from "@/api/session";
import { add, pause, useUploads } from "@/pages/uploads/queue";
import { sendInstead } from "@/pages/uploads/send";
import { type Answers, Refusal } from "../control-plane";
import { stored, VAULTS } from "../holdings";
import { REGIONS } from "../night";

const TICK_MS = 200;
const PER_TICK = 7_600_000;

/** What came of uploads, and when the last byte was there. */
const ended = new Map<string, { at: number; file: Stored }>();
const received = new Map<string, number>();

sendInstead({
  send(file, { vaultId, name, url = `/api/v1/uploads/upl_${received.size}` }, listener) {
    const id = url.split("/").at(-1) ?? "";
    if (name.endsWith(".exe")) {
      const refuse = () =>
        listener.ended("refused", "the content type application/x-msdownload is not allowed");
      const timer = setTimeout(refuse, TICK_MS);
      return () => clearTimeout(timer);
    }
    received.set(id, received.get(id) ?? 0);
    listener.began(url);
    const timer = setInterval(() => {
      const sent = Math.min(file.size, (received.get(id) ?? 0) + PER_TICK);
      received.set(id, sent);
      listener.progress(sent);
      if (sent < file.size) return;
      clearInterval(timer);
      const vault = VAULTS.find((it) => it.id === vaultId)?.name ?? vaultId.replace("vlt_", "");
      ended.set(id, { at: Date.now(), file: stored(900 + ended.size, name, file.size, { vault }) });
      listener.done();
    }, TICK_MS);
    return () => clearInterval(timer);
  },
  forget: async () => {},
});

export const answers: Answers = {
  getUpload: ({ id }) => {
    const upload = ended.get(id);
    if (!upload) throw new Refusal(404, "UPLOAD_UNKNOWN", "upload not found");
    return { id, received: upload.file.size, file: now(upload) };
  },
};

/** Every half minute. */
function nextTry(): string {
  return new Date(Math.ceil(Date.now() / 30_000) * 30_000).toISOString();
}

/** Walrus takes some seconds, and regions fetch it one after the other. */
function now({ at, file }: { at: number; file: Stored }): Stored {
  const seconds = (Date.now() - at) / 1_000;
  if (file.name.endsWith(".sql.zst") && seconds > 2) {
    return { ...file, status: "failed", problem: "3 publishers returned 507 Insufficient Storage" };
  }
  if (file.name.endsWith(".dmg") && seconds > 1) {
    const problem =
      "the file is too large for publisher main; raise its --max-body-size, or add a publisher with a higher limit";
    const nextTryAt = nextTry();
    return { ...file, status: "received", served: [], problem, nextTryAt, needsOperator: true };
  }
  const served = REGIONS.map(({ name }) => name).slice(0, Math.max(0, Math.floor(seconds - 5)));
  const status = seconds < 1 ? "received" : seconds < 5 ? "storing" : "certified";
  return { ...file, status, served };
}

const BEGUN: readonly (readonly [name: string, size: number])[] = [
  ["2026-12/logo.svg", 3_100],
  ["2026-12/handbook.pdf", 4_120_000],
  ["backups/database.sql.zst", 6_400_000],
  ["2026-12/setup.exe", 88_000_000],
  ["talks/day-3.webm", 2_310_000_000],
  ["2026-12/desktop-4.3.dmg", 214_000_000],
  ["maps/tiles-z10.quilt", 812_000_000],
  ['<img src=x onerror="alert(1)">/invoice\u202efdp.zip', 96_300_000],
  [`${"a very long name ".repeat(15)}.bin`, 640_000_000],
];

/** Tests begin with none. */
if (import.meta.env.MODE === "demo") {
  useSession.subscribe(({ key }) => {
    if (!key || useUploads.getState().uploads.length > 0) return;
    const files = BEGUN.map(([name, size]) => {
      const file = new File([], name, { lastModified: 0 });
      return { name, file: Object.defineProperty(file, "size", { value: size }) };
    });
    add(files, { id: "vlt_releases", name: "releases" });
    const paused = useUploads.getState().uploads.find(({ name }) => name.endsWith(".quilt"));
    if (paused) pause([paused.id]);
  });
}
