// An operator sees a drain and a traffic cap on the Overview, and learns on the Files page why a vault is not served.
//
// node health.mjs MODULES URL KEY SCREENSHOT_DIR
import assert from "node:assert/strict";
import { join } from "node:path";
import { Tab, withBrowser } from "./tab.mjs";
import { ask, tell } from "./test.mjs";

const [modules, url, key, screenshots] = process.argv.slice(2);

await withBrowser(modules, async (browser) => {
  const tab = await Tab.open(browser, url);
  const { page } = tab;
  const health = page.getByRole("region", { name: "Health" });
  await tab.signIn(key);
  await health.getByText("3 edges in 3 regions are serving.").waitFor();
  await capture(tab, "serving");
  await ask({ serving: true, faults: tab.faults() });

  await page.reload();
  await tab.status(/^Serving with warnings, /).waitFor();
  await health.getByText("Region eu-west is drained.").waitFor();
  await health.getByText("Vault media has reached its traffic cap.").waitFor();
  await page.getByRole("rowheader", { name: /eu-west\s*Drained/ }).waitFor();
  await capture(tab, "drained");

  await page.goto(`${url}/files?vault=media`);
  await page.getByText(/^Vault media has reached its monthly traffic cap/).waitFor();
  await capture(tab, "capped");
  tell({ explained: true, faults: tab.faults() });
});

/** Saves the page at the widths of a phone and a laptop, and checks that it fits both. */
async function capture(tab, name) {
  const { page } = tab;
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    await tab.settled();
    await page.screenshot({ path: join(screenshots, `health-${name}-${width}.png`) });
    const pageWidth = await page.evaluate(() => document.documentElement.scrollWidth);
    assert(pageWidth <= width, `${name} is ${pageWidth} pixels wide in a window of ${width}`);
  }
}
