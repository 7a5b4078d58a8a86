// Plays a video in Chromium from its start and after three seeks. Prints one line of JSON for each of these steps:
// the time until playback began, and the stalls while it played.
//
// node video.mjs MODULES URL [SECONDS_PER_STEP]
import { resolve as absolute } from "node:path";
import { withBrowser } from "./tab.mjs";

const [modules, url, seconds = "6"] = process.argv.slice(2);
if (!url || !(Number(seconds) > 0)) {
  console.error("usage: node video.mjs target/tools/browser/node_modules URL [SECONDS_PER_STEP]");
  process.exit(2);
}

/** Seek targets, as fractions of the duration. */
const SEEKS = [0.6, 0.35, 0.85];

const STEP_TIMEOUT_MS = 180_000;

/** Runs in the page. Loads `url`, or seeks if `fraction` is given, and then plays for `seconds`. */
function playStep({ url, fraction, seconds, timeoutMs }) {
  const video = document.querySelector("video");
  const listeners = new AbortController();
  const on = (name, listener) => video.addEventListener(name, listener, { signal: listeners.signal });
  const from = fraction ? video.duration * fraction : 0;
  const requestedAt = performance.now();
  const elapsed = (since) => Math.round(performance.now() - since) / 1000;
  const result = { wait_s: null, stalls: 0, stalled_s: 0 };
  let stalledAt = null;

  return new Promise((resolve, reject) => {
    const onProgress = () => {
      if (video.seeking || video.readyState < video.HAVE_FUTURE_DATA) return;
      result.wait_s ??= elapsed(requestedAt);
      if (stalledAt !== null) result.stalled_s += elapsed(stalledAt);
      stalledAt = null;
    };
    on("playing", onProgress);
    on("seeked", onProgress);
    on("waiting", () => {
      if (result.wait_s === null) return;
      result.stalls += 1;
      stalledAt = performance.now();
    });
    on("timeupdate", () => {
      if (result.wait_s !== null && video.currentTime >= Math.min(from + seconds, video.duration)) resolve(result);
    });
    on("error", () => reject(new Error(`cannot play ${url}: ${video.error.message}`)));
    setTimeout(() => reject(new Error(`timed out at ${video.currentTime} s: ${JSON.stringify(result)}`)), timeoutMs);

    if (fraction) video.currentTime = from;
    else video.src = url;
    video.play().catch(reject);
  }).finally(() => listeners.abort());
}

await withBrowser(absolute(modules), async (browser) => {
  const page = await browser.newPage();
  await page.setContent("<video muted></video>");
  for (const fraction of [0, ...SEEKS]) {
    const name = fraction ? `seek to ${Math.round(fraction * 100)}%` : "start";
    const step = { url, fraction, seconds: Number(seconds), timeoutMs: STEP_TIMEOUT_MS };
    console.log(JSON.stringify({ name, ...(await page.evaluate(playStep, step)) }));
  }
});
