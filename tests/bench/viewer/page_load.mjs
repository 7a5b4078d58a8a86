// Loads a page in a new Chromium process for each job, and reports its timings in seconds.
// A job that reuses a profile folder has the earlier visit's disk cache, but none of its connections.
//
// node page_load.mjs MODULES HOST PUBLIC_KEY_HASH
import { createRequire } from "node:module";
import { join } from "node:path";
import { chromiumPath } from "../../tools/browser/chromium.mjs";
import { serveJobs } from "./jobs.mjs";

const [modules, host, publicKeyHash] = process.argv.slice(2);
const { chromium } = createRequire(join(modules, "/"))("playwright-core");

const LOAD_TIMEOUT_MS = 120_000;

/** Runs in the loaded page. Waits until the hero image is painted, and fails unless the page is complete. */
async function readTimings() {
  const hero = document.querySelector("#hero");
  const largest = await new Promise((resolve, reject) => {
    const observer = new PerformanceObserver((list) => {
      const entry = list.getEntries().find(({ element }) => element === hero);
      if (entry) resolve(entry);
    });
    observer.observe({ type: "largest-contentful-paint", buffered: true });
    setTimeout(() => reject(new Error("the hero image is not the largest contentful paint")), 30_000);
  });
  await document.fonts.ready;
  const [navigation] = performance.getEntriesByType("navigation");
  const requests = [navigation, ...performance.getEntriesByType("resource")];
  const failed = requests.find(({ responseStatus }) => responseStatus !== 200);
  if (failed) throw new Error(`${failed.name} has status ${failed.responseStatus}`);
  if ([...document.images].some((image) => !image.naturalWidth)) throw new Error("an image is broken");
  if (!document.body.dataset.ready) throw new Error("the scripts did not run");
  if (navigation.transferSize && navigation.nextHopProtocol !== "h2") throw new Error("the server did not use HTTP/2");
  return {
    started: performance.timeOrigin / 1000,
    first_paint: performance.getEntriesByName("first-contentful-paint")[0].startTime / 1000,
    largest_paint: largest.startTime / 1000,
    load: navigation.loadEventStart / 1000,
    requests: requests.filter(({ transferSize }) => transferSize > 0).length,
  };
}

/** Collects a small JPEG of each frame that the page paints. */
async function recordFrames(context, page) {
  const frames = [];
  const session = await context.newCDPSession(page);
  session.on("Page.screencastFrame", ({ data, metadata, sessionId }) => {
    frames.push({ time: metadata.timestamp, jpeg: data });
    // The browser may close before the last frame is acknowledged.
    session.send("Page.screencastFrameAck", { sessionId }).catch(() => {});
  });
  await session.send("Page.startScreencast", { format: "jpeg", quality: 85, maxWidth: 160, maxHeight: 320 });
  return frames;
}

await serveJobs(async ({ address, profile, width, height, record }) => {
  const context = await chromium.launchPersistentContext(profile, {
    executablePath: chromiumPath(),
    viewport: { width, height },
    args: [
      "--disable-gpu",
      "--disable-quic",
      `--host-resolver-rules=MAP ${host} ${address}`,
      // Ignoring certificate errors instead would disable the HTTP cache.
      `--ignore-certificate-errors-spki-list=${publicKeyHash}`,
    ],
  });
  try {
    const [page] = context.pages();
    const frames = record ? await recordFrames(context, page) : [];
    await page.goto(`https://${host}/`, { timeout: LOAD_TIMEOUT_MS });
    const { started, ...timings } = await page.evaluate(readTimings);
    // The frame with the hero image can arrive after its timing.
    if (record) await page.waitForTimeout(100);
    return { ...timings, frames: frames.map(({ time, jpeg }) => [time - started, jpeg]) };
  } finally {
    await context.close();
  }
});
