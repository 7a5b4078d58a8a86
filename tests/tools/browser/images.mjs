// Makes pictures of pages for the manual, of a system that viewers use.
//
// node images.mjs MODULES URL KEY FOLDER SHOWN FILE…
//
// They go into FOLDER; if that argument is empty, the script only checks the pages.
// SHOWN is what the explorer is asked about, and each FILE is uploaded; the last two are large.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { packed } from "./png.mjs";
import { Tab, withBrowser } from "./tab.mjs";
import { tell } from "./test.mjs";

const [modules, url, key, folder, shown, ...files] = process.argv.slice(2);
const pictures = {};

/** Bytes a second of somebody who uploads from home. */
const UPSTREAM = 2_000_000;

await withBrowser(modules, async (browser) => {
  const tab = await Tab.open(browser, url, { viewport: { width: 1440, height: 900 } });
  const { page } = tab;
  await tab.signIn(key);
  const show = async (path) => {
    await page.goto(new URL(path, url).href);
    await tab.settled();
  };
  const picture = async (name) => {
    if (!folder) return;
    // Faces differ from one machine to the next: where there is this one, pictures have it.
    await page.evaluate(() => {
      const { style } = document.documentElement;
      const faces = getComputedStyle(document.documentElement).getPropertyValue("--font-sans");
      style.setProperty("--font-sans", `Inter, ${faces}`);
    });
    const picture = await packed(page, await page.screenshot());
    await writeFile(join(folder, `${name}.png`), picture);
    pictures[name] = picture.length;
  };

  await show("/?range=15m");
  await picture("overview");
  await show("/analytics?range=15m");
  await page.locator("canvas").first().waitFor();
  await picture("analytics");
  await show(`/explorer?id=${encodeURIComponent(shown)}`);
  await page.getByRole("button", { name: "Test 3 regions" }).click();
  await page.getByRole("button", { name: "Test again" }).waitFor();
  await picture("explorer");

  await show("/uploads");
  const line = await page.context().newCDPSession(page);
  const likeAtHome = { latency: 10, downloadThroughput: -1, uploadThroughput: UPSTREAM };
  await line.send("Network.emulateNetworkConditions", { offline: false, ...likeAtHome });
  const choose = page.locator("input[data-choose=files]");
  const confirm = page.getByRole("button", { name: /^Upload \d+ file/ });
  await choose.setInputFiles(files.slice(0, -2));
  await confirm.click();
  await page.getByText("Served in 3 regions").nth(3).waitFor();
  // However long that took, these are on their way now.
  await choose.setInputFiles(files.slice(-2));
  await confirm.click();
  await tab.status(/files? uploading, about .+ left/).waitFor();
  await page.getByText("Keep this tab open until the uploads finish.").waitFor();
  await picture("uploads");
  tell({ pictures, faults: tab.faults() });
});
