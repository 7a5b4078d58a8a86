// Runs the server and the page of docs/guides/user-uploads.md. tests/tests/clients/user_uploads.rs checks each step.
//
// node user_uploads.mjs MODULES API_URL KEY PROJECT SCREENSHOTS VAULT...
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, statSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { withBrowser } from "./tab.mjs";
import { ask } from "./test.mjs";
import { assertUprightAvatar, openApp, upload } from "./user_uploads_app.mjs";

const [modules, apiUrl, key, project, screenshots, ...vaults] = process.argv.slice(2);

const PLAY_TIMEOUT_MS = 180_000;

/** The default of `uploadToUrl`. */
const CHUNK_BYTES = 8 << 20;

/** Playback on each side of a part boundary. It exceeds the encoder's deviation from a constant bit rate. */
const MARGIN_SECONDS = 0.5;

/** Starts a TCP relay to the API. It drops connections once clients have sent `remainingBytes`. */
async function startRelay() {
  const { hostname, port } = new URL(apiUrl);
  const relay = { remainingBytes: Infinity };
  const listener = createServer((client) => {
    const upstream = connect(port, hostname);
    const drop = () => {
      client.destroy();
      upstream.destroy();
    };
    client.on("error", drop).on("close", drop);
    upstream.on("error", drop);
    client.on("data", (chunk) => {
      relay.remainingBytes -= chunk.length;
      if (relay.remainingBytes < 0) drop();
    });
    client.pipe(upstream).pipe(client);
  });
  await once(listener.listen(0, "127.0.0.1").unref(), "listening");
  relay.port = listener.address().port;
  return relay;
}

/** Uploads the video with a connection drop in mid-request, and returns the upload URL. */
async function uploadWithDrop({ page, requests }, relay) {
  const dropAt = 0.9 * statSync("video.mp4").size;
  const firstRequest = requests.length;
  relay.remainingBytes = dropAt;
  // Chromium itself repeats a request on a new connection, so the outage lasts until the page sees it.
  page.on("requestfailed", (request) => {
    if (relay.remainingBytes < 0 && request.failure().errorText !== "net::ERR_ABORTED") relay.remainingBytes = Infinity;
  });
  await upload(page, "video.mp4");

  const tus = requests.slice(firstRequest).filter((request) => request.headers()["tus-resumable"]);
  const created = tus.filter((request) => request.method() === "POST");
  assert.equal(created.length, 1, "the upload restarted");
  const lastQuery = tus.findLastIndex((request) => request.method() === "HEAD");
  assert.ok(lastQuery > 0, "the upload was not interrupted");
  const offset = Number(tus[lastQuery + 1].headers()["upload-offset"]);
  assert.ok(offset > dropAt - CHUNK_BYTES, `dropped at byte ${dropAt}, but resumed at ${offset}`);
  return created[0].url();
}

/** Runs in the page. Requests another name with a used URL and with a new one, and returns the statuses. */
async function requestAnotherName(usedUrl) {
  const canvas = new OffscreenCanvas(8, 8);
  canvas.getContext("2d");
  const body = await canvas.convertToBlob();
  const headers = {
    "tus-resumable": "1.0.0",
    "content-type": "application/offset+octet-stream",
    "upload-length": String(body.size),
    "upload-metadata": `filename ${btoa("other.png")}`,
  };
  const send = async (url) => (await fetch(url, { method: "POST", headers, body })).status;
  const newUrl = await (await fetch("/upload-url", { method: "POST" })).text();
  return { used: await send(usedUrl), unused: await send(newUrl) };
}

/** Runs in the page. Plays the video around a fraction of its duration, and returns the number of decoded frames. */
function playAround(video, { fraction, margin, timeoutMs }) {
  const frames = () => video.getVideoPlaybackQuality().totalVideoFrames;
  const framesBefore = frames();
  const middle = fraction ? fraction * video.duration : 0;
  return new Promise((resolve, reject) => {
    video.ontimeupdate = () => {
      if (video.seeking || video.currentTime < middle + margin) return;
      video.pause();
      resolve(frames() - framesBefore);
    };
    video.onerror = () => reject(new Error(`cannot play ${video.src}: ${video.error.message}`));
    setTimeout(() => reject(new Error(`timed out at ${video.currentTime} s, playing around ${middle} s`)), timeoutMs);
    if (fraction) video.currentTime = middle - margin;
    video.muted = true;
    video.play().catch(reject);
  });
}

async function playAcrossBoundaries(page) {
  const { boundaries, storedBytes } = JSON.parse(readFileSync("parts.json", "utf8"));
  await page.bringToFront();
  // In reverse order, read-ahead from one boundary never covers the next.
  for (const offset of [0, ...boundaries.toReversed()]) {
    const step = { fraction: offset / storedBytes, margin: MARGIN_SECONDS, timeoutMs: PLAY_TIMEOUT_MS };
    assert.ok((await page.locator("video").evaluate(playAround, step)) > 0, `no frames around byte ${offset}`);
  }
}

async function run(browser, relay) {
  const apps = [];
  for (const vault of vaults) apps.push(await openApp(browser, { apiUrl, key, vault }));
  await ask({ opened: true });
  for (const { page } of apps) {
    await upload(page, "photo.jpg");
    await assertUprightAvatar(page);
  }
  await ask({ thumbnails: true });

  for (const app of apps) {
    const { vault, page, requests } = app;
    const usedUrl = await uploadWithDrop(app, relay);
    assert.deepEqual(await page.evaluate(requestAnotherName, usedUrl), { used: 409, unused: 201 });
    await ask({ uploaded: await page.locator("video").getAttribute("src") });

    await playAcrossBoundaries(page);
    await page.screenshot({ path: join(screenshots, `user-uploads-${vault}.png`) });
    const visible = JSON.stringify([await page.content(), requests.map((request) => [request.url(), request.headers()])]);
    assert.ok(!visible.includes(key), "the page has the API key");
    await page.close();
    await ask({ played: true });
  }
}

process.chdir(project);
const relay = await startRelay();
const flags = [`--host-resolver-rules=MAP api.localhost 127.0.0.1:${relay.port}`];
await withBrowser(modules, (browser) => run(browser, relay), flags);
