// Inspects a new tenant's empty pages, deploys a site from the overview, then inspects every page and site tab.
// Any rejected request is a fault, so no page may call an operation that is only for operators.
//
// node tenant.mjs MODULES URL KEY short|full FOLDER MESSAGE
import { ALL_VIEWS, Inspector } from "./inspect.mjs";
import { Tab, withBrowser } from "./tab.mjs";
import { ask, tell } from "./test.mjs";

const [modules, url, key, depth, folder, message] = process.argv.slice(2);

await withBrowser(modules, async (browser) => {
  const inspector = new Inspector(modules);
  const tab = await Tab.open(browser, url);
  const { page } = tab;
  const press = (name) => page.getByRole("button", { name, exact: true }).click();
  const faults = [];
  const inspect = async (name, shortViews = ["light"]) => {
    const views = depth === "full" ? ALL_VIEWS : shortViews;
    const found = [...(await inspector.faults(tab, views)), ...tab.faults()];
    faults.push(...found.map((fault) => `${name}: ${fault}`));
  };
  await tab.signIn(key);
  const pages = await tab.pages();
  for (const name of ["Sites", "Files", "Usage", "Overview"]) {
    await tab.goTo(name);
    await inspect(`empty ${name}`);
  }

  const firstStep = page.getByRole("region", { name: "Get started" });
  await firstStep.locator("input[data-choose=folder]").setInputFiles(folder);
  await page.getByLabel("Site name").fill("blog");
  await page.getByLabel("Message").fill(message);
  await press("Deploy 1 file");
  await page.getByRole("dialog", { name: "Deployed to blog" }).getByText("on 3 of 3 edges").waitFor();
  await press("Close");
  await page.getByRole("heading", { level: 1, name: "blog" }).waitFor();
  await ask({ deployed: "blog", faults });

  await page.reload();
  for (const name of ["Deploys", "Domains", "Traffic", "Settings"]) {
    await tab.goToSiteTab(name);
    await inspect(`${name} tab`);
  }
  for (const name of pages) {
    await tab.goTo(name);
    // pages.mjs runs axe on the operator's version of each page. These two differ most for a tenant.
    await inspect(name, ["Overview", "Usage"].includes(name) ? ["light"] : []);
  }
  await tab.goTo("Usage");
  await page.getByRole("table", { name: "Monthly usage" }).getByRole("link", { name: "blog", exact: true }).waitFor();
  await page.getByRole("meter", { name: "Monthly traffic cap" }).waitFor();
  await tab.goTo("Overview");
  await tab.status("1 site, 1 vault").waitFor();
  tell({ pages, faults: [...faults, ...tab.faults()] });
});
