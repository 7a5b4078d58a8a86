// Uses a deployed Vite app and a deployed MkDocs site, and fails on any failed request or script error.
//
// node deployed_sites.mjs MODULES APP_URL DOCS_URL
import assert from "node:assert/strict";
import { Tab, withBrowser } from "./tab.mjs";

const [modules, appUrl, docsUrl] = process.argv.slice(2);

await withBrowser(modules, async (browser) => {
  const tab = await Tab.open(browser, appUrl);
  const { page } = tab;
  const heading = (name) => page.getByRole("heading", { name }).first();
  const button = (name) => page.getByRole("button", { name });

  await page.goto(appUrl);
  assert.equal(await heading("Home").evaluate((element) => getComputedStyle(element).color), "rgb(0, 128, 128)");
  await button("Count: 0").click();
  await button("Open item").click();
  await heading("Item 7").waitFor();
  await page.goto(new URL("/items/42", appUrl).href);
  await heading("Item 42").waitFor();
  await button("Count: 1").waitFor();
  await page.waitForFunction(() => navigator.serviceWorker.controller);
  assert.equal(await page.evaluate(async () => (await fetch("/from-worker")).text()), "service worker");
  await page.evaluate(() => (document.cookie = "theme=dark"));
  assert.equal(await page.evaluate(() => document.cookie), "theme=dark");

  await page.goto(docsUrl);
  await heading("Welcome to MkDocs").waitFor();
  const stored = await page.evaluate(() => [localStorage.length, document.cookie]);
  assert.deepEqual(stored, [0, ""], "each site has its own storage and cookies");
  // MkDocs searches in a web worker.
  await page.goto(new URL("/?q=zeppelin", docsUrl).href);
  await page.locator("#mkdocs-search-results").getByRole("link", { name: "Guide" }).first().click();
  await heading("Guide").waitFor();
  // The page's relative links depend on the redirect to "/guide/".
  await page.goto(new URL("/guide", docsUrl).href);
  assert.equal(new URL(page.url()).pathname, "/guide/");
  assert.deepEqual(tab.faults(), []);

  const missing = new URL("/no/such/page", docsUrl).href;
  assert.equal((await page.goto(missing)).status(), 404);
  await page.getByText("Page not found").waitFor();
});
