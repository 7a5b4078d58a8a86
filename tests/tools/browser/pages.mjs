// Opens every page that the sidebar leads to, and some more, and says what is wrong with each.
//
// node pages.mjs MODULES URL KEY short|full TEXTS PATH…
//
// TEXTS are those that users wrote, as JSON: which of them were seen is told.
import { ALL_VIEWS, Inspector } from "./inspect.mjs";
import { Tab, withBrowser } from "./tab.mjs";
import { tell } from "./test.mjs";

const [modules, url, key, depth, written, ...paths] = process.argv.slice(2);
const texts = JSON.parse(written);
const [pages, faults, seen] = [[], [], new Set()];

/** A short run checks the dark theme and touch targets only on these pages: charts, a table and a form. */
const SAMPLE = ["Overview", "Files", "Settings"];

await withBrowser(modules, async (browser) => {
  const inspector = new Inspector(modules);
  const tab = await Tab.open(browser, url);
  const inspect = async (page) => {
    const views = depth === "full" || SAMPLE.includes(page) ? ALL_VIEWS : ["light"];
    const found = [...(await inspector.faults(tab, views)), ...tab.faults()];
    faults.push(...found.map((fault) => `${page}: ${fault}`));
    const shown = await tab.page.locator("body").innerText();
    for (const text of texts) if (shown.includes(text)) seen.add(text);
    pages.push(page);
  };
  await tab.page.goto(url);
  await tab.page.getByLabel("API key").waitFor();
  await inspect("before anybody signed in");
  await tab.signIn(key);
  for (const name of await tab.pages()) {
    await tab.goTo(name);
    await inspect(name);
  }
  for (const path of paths) {
    await tab.page.goto(new URL(path, url).href);
    await tab.settled();
    await inspect(path);
  }
});
tell({ looked: { pages, seen: [...seen] }, faults });
