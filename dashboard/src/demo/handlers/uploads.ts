/** Simulated uploads. A few are in progress when the demo starts, and files dropped on the page join the queue. */

import type { File as Stored } from "@wcdn/client";
import { useSession } from "@/api/session";
import { enqueueUploads, pauseUploads, useUploads } from "@/pages/uploads/queue";
import { setTransport } from "@/pages/uploads/send";
import { MockApiError, type MockHandlers } from "../control-plane";
import { mockFile, VAULTS } from "../fixtures";
import { mockReview } from "../review";
import { REGIONS } from "../scenario";

const PROGRESS_TICK_MS = 200;
const BYTES_PER_TICK = 7_600_000;

/** Completed uploads: the resulting file, and the time its last byte arrived. */
const completedUploads = new Map<string, { at: number; file: Stored }>();
const receivedBytesByUpload = new Map<string, number>();

setTransport({
  send(
    file,
    { vaultId, name, url = `/api/v1/uploads/upl_${receivedBytesByUpload.size}` },
    listener,
  ) {
    const id = url.split("/").at(-1) ?? "";
    if (name.endsWith(".exe")) {
      const refuse = () =>
        listener.onError("refused", "the content type application/x-msdownload is not allowed");
      const timer = setTimeout(refuse, PROGRESS_TICK_MS);
      return () => clearTimeout(timer);
    }
    receivedBytesByUpload.set(id, receivedBytesByUpload.get(id) ?? 0);
    listener.onUrl(url);
    const timer = setInterval(() => {
      const sent = Math.min(file.size, (receivedBytesByUpload.get(id) ?? 0) + BYTES_PER_TICK);
      receivedBytesByUpload.set(id, sent);
      listener.onProgress(sent);
      if (sent < file.size) return;
      clearInterval(timer);
      const vault =
        VAULTS.find((vault) => vault.id === vaultId)?.name ?? vaultId.replace("vlt_", "");
      completedUploads.set(id, {
        at: Date.now(),
        file: mockFile(900 + completedUploads.size, name, file.size, { vault }),
      });
      listener.onSuccess();
    }, PROGRESS_TICK_MS);
    return () => clearInterval(timer);
  },
  terminate: async () => {},
});

export const handlers: MockHandlers = {
  estimateCost: ({ body: { files } }) => {
    const bytes = files.reduce((sum, { size }) => sum + size, 0);
    const blobs = Math.ceil(files.length / 600);
    return { costFrost: blobs * 36_000_000 + bytes * 3, blobs, files: files.length, bytes };
  },
  reviewUpload: ({ body }) => mockReview(body.files.map(({ name }) => name)),
  getUpload: ({ id }) => {
    const upload = completedUploads.get(id);
    if (!upload) throw new MockApiError(404, "UPLOAD_UNKNOWN", "upload not found");
    return { id, received: upload.file.size, file: simulateFileStatus(upload) };
  },
};

/** Returns the next retry time. Retries run every 30 seconds. */
function nextRetryTime(): string {
  return new Date(Math.ceil(Date.now() / 30_000) * 30_000).toISOString();
}

/** Returns a file's simulated status: storing on Walrus takes a few seconds, then regions fetch it one by one. */
function simulateFileStatus({ at, file }: { at: number; file: Stored }): Stored {
  const seconds = (Date.now() - at) / 1_000;
  if (file.name.endsWith(".sql.zst") && seconds > 2) {
    return { ...file, status: "failed", problem: "3 publishers returned 507 Insufficient Storage" };
  }
  if (file.name.endsWith(".dmg") && seconds > 1) {
    const problem =
      "the file is too large for publisher main; raise its --max-body-size, or add a publisher with a higher limit";
    const nextTryAt = nextRetryTime();
    return { ...file, status: "received", served: [], problem, nextTryAt, needsOperator: true };
  }
  const served = REGIONS.map(({ name }) => name).slice(0, Math.max(0, Math.floor(seconds - 5)));
  const status = seconds < 1 ? "received" : seconds < 5 ? "storing" : "certified";
  return { ...file, status, served };
}

const INITIAL_UPLOADS: readonly (readonly [name: string, size: number])[] = [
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

/** Seeds the upload queue in the demo only. Tests start with an empty queue. */
if (import.meta.env.MODE === "demo") {
  useSession.subscribe(({ key }) => {
    if (!key || useUploads.getState().uploads.length > 0) return;
    const files = INITIAL_UPLOADS.map(([name, size]) => {
      const file = new File([], name, { lastModified: 0 });
      return { name, file: Object.defineProperty(file, "size", { value: size }) };
    });
    enqueueUploads(files, { id: "vlt_releases", name: "releases" });
    const paused = useUploads.getState().uploads.find(({ name }) => name.endsWith(".quilt"));
    if (paused) pauseUploads([paused.id]);
  });
}
