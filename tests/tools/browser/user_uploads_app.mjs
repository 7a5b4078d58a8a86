// Steps in the application of docs/guides/user-uploads.md. The working directory is its project.
import assert from "node:assert/strict";
import { once } from "node:events";
import { pathToFileURL } from "node:url";

const UPLOAD_TIMEOUT_MS = 540_000;

/** Starts the guide's server for a vault, and opens its page. */
export async function openApp(browser, { apiUrl, key, vault }) {
  Object.assign(process.env, { WCDN_APP_KEY: key, API_URL: apiUrl, MEDIA_VAULT: vault, PORT: "0" });
  // The query makes Node evaluate the module again.
  const { server } = await import(`${pathToFileURL("server.mjs")}?${vault}`);
  if (!server.listening) await once(server, "listening");
  server.unref();
  const page = await browser.newPage({ viewport: { width: 960, height: 500 } });
  page.setDefaultTimeout(120_000);
  page.on("pageerror", (error) => console.error(error));
  const requests = [];
  page.on("request", (request) => requests.push(request));
  await page.goto(`http://127.0.0.1:${server.address().port}/`);
  return { vault, page, requests };
}

export async function upload(page, name, kind = "media") {
  await page.locator(`#${kind}`).setInputFiles(name);
  const status = page.locator("output", { hasText: name });
  assert.equal(await status.textContent({ timeout: UPLOAD_TIMEOUT_MS }), `Uploaded ${name}`);
}

/** Runs in the page. Returns the color of each quadrant of a PNG, in reading order. */
async function quadrantColors(base64) {
  const image = new Image();
  image.src = `data:image/png;base64,${base64}`;
  await image.decode();
  const canvas = new OffscreenCanvas(image.width, image.height).getContext("2d");
  canvas.drawImage(image, 0, 0);
  const colorAt = (x, y) => {
    const { data } = canvas.getImageData(x * image.width, y * image.height, 1, 1);
    return `#${Array.from(data.slice(0, 3), (value) => (value > 127 ? "f" : "0")).join("")}`;
  };
  return [0.25, 0.75].flatMap((y) => [0.25, 0.75].map((x) => colorAt(x, y)));
}

export async function assertUprightAvatar(page) {
  const avatar = page.locator("img");
  const size = await avatar.evaluate(async (image) => {
    await image.decode();
    return `${image.naturalWidth}x${image.naturalHeight}`;
  });
  assert.equal(size, "256x256");
  const shown = (await avatar.screenshot()).toString("base64");
  // The stored pixels are red and green, above blue and white.
  assert.deepEqual(await page.evaluate(quadrantColors, shown), ["#00f", "#f00", "#fff", "#0f0"]);
}
