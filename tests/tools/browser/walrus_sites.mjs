// Visits the example Walrus Sites and a site with a script, a stylesheet and a service worker, which also has a custom domain.
// Then finds that site on the Sites page. If WCDN_SCREENSHOTS names a folder, it saves a screenshot of each step there.
//
// node walrus_sites.mjs MODULES URL KEY EDGE_PORT CUSTOM_URL
import assert from "node:assert/strict";
import { Inspector, screenshot } from "./inspect.mjs";
import { Tab, withBrowser } from "./tab.mjs";
import { tell } from "./test.mjs";

const [modules, url, key, port, customUrl] = process.argv.slice(2);
const customHost = new URL(customUrl).hostname;
const portalUrl = (name) => `http://${name}.wal.localhost:${port}`;

// Chromium does not know the test's certificate authority. The test has verified the certificate with curl.
const flags = [`--host-resolver-rules=MAP ${customHost} 127.0.0.1`, "--no-proxy-server", "--ignore-certificate-errors"];

async function visitExamples(browser) {
  const page = await browser.newPage();
  for (const [name, path, status, text] of [
    ["docs", "/old", 200, "A about"],
    ["app.docs", "/deep/link", 200, "B app"],
    ["nobody", "/", 404, "not registered"],
  ]) {
    assert.equal((await page.goto(portalUrl(name) + path)).status(), status);
    await page.getByText(text).first().waitFor();
    await screenshot(page, name);
  }
}

/** Returns the page's Strict-Transport-Security header. */
async function visitShop(page, origin) {
  const response = await page.goto(`${origin}/items/7`);
  await page.getByText("Script ran at /items/7").waitFor();
  assert.equal(await page.getByRole("heading").evaluate((it) => getComputedStyle(it).color), "rgb(0, 128, 128)");
  await screenshot(page, new URL(origin).hostname);
  return response.headerValue("strict-transport-security");
}

async function run(browser) {
  await visitExamples(browser);
  const tab = await Tab.open(browser, url);
  const { page } = tab;
  const hsts = [await visitShop(page, portalUrl("shop")), await visitShop(page, customUrl)];

  await tab.signIn(key);
  await tab.goTo("Sites");
  const row = page.getByRole("row").filter({ hasText: "shop.sui" });
  await row.waitFor();
  const faults = await new Inspector(modules).faults(tab);
  await row.getByRole("link", { name: "shop.sui", exact: true }).click();
  await page.getByText("<b>Shop</b>").first().waitFor();
  await page.getByText(customHost).first().waitFor();
  await screenshot(page, "details");
  tell({ hsts, faults: [...faults, ...tab.faults()] });
}

await withBrowser(modules, run, flags);
