// Shows images on one page in Chromium, saves a screenshot, and prints each image's natural width as JSON.
// An image that fails to load has the width 0.
//
// node gallery.mjs MODULES SCREENSHOT URL…
import { withBrowser } from "./tab.mjs";

const [modules, screenshot, ...urls] = process.argv.slice(2);

/** Runs in the page. */
function showImages(urls) {
  const show = async (url) => {
    const image = Object.assign(new Image(), { src: url, alt: "Not served" });
    const caption = Object.assign(document.createElement("figcaption"), { textContent: url });
    document.body.appendChild(document.createElement("figure")).append(image, caption);
    await new Promise((resolve) => {
      image.addEventListener("load", resolve);
      image.addEventListener("error", resolve);
    });
    return image.naturalWidth;
  };
  return Promise.all(urls.map(show));
}

await withBrowser(modules, async (browser) => {
  const page = await browser.newPage();
  await page.setContent("<h1>Gallery</h1>");
  const widths = await page.evaluate(showImages, urls);
  await page.screenshot({ path: screenshot, fullPage: true });
  console.log(JSON.stringify(widths));
});
