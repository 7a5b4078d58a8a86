// Saves the table of an HTML file as a JPEG.
//
// node screenshot.mjs MODULES HTML_FILE JPEG_FILE
import { pathToFileURL } from "node:url";
import { withBrowser } from "../../tools/browser/tab.mjs";

const [modules, html, path] = process.argv.slice(2);

await withBrowser(modules, async (browser) => {
  const page = await browser.newPage();
  await page.goto(pathToFileURL(html).href);
  await page.locator("table").screenshot({ path, type: "jpeg", quality: 75 });
});
