// Deploys two folders from the Sites page, visits the site, rolls it back, adds a domain and deletes the site.
//
// node sites.mjs MODULES URL KEY FIRST_FOLDER SECOND_FOLDER MESSAGE
import assert from "node:assert/strict";
import { Inspector } from "./inspect.mjs";
import { Tab, withBrowser } from "./tab.mjs";
import { tell } from "./test.mjs";

const [modules, url, key, firstFolder, secondFolder, message] = process.argv.slice(2);

await withBrowser(modules, async (browser) => {
  const tab = await Tab.open(browser, url);
  const { page } = tab;
  const press = (name) => page.getByRole("button", { name, exact: true }).click();
  await tab.signIn(key);
  await tab.goTo("Sites");

  const deploy = async (folder, label, value, newFiles) => {
    await page.locator("input[data-choose=folder]").setInputFiles(folder);
    await page.getByLabel(label).fill(value);
    await press("Skip 1 flagged path");
    await page.getByText(`Stores ${newFiles} file`).waitFor();
    await press("Deploy 2 files");
    const result = page.getByRole("dialog", { name: "Deployed to blog" });
    await result.getByText("Change applied on 3 of 3 edges").waitFor();
    await result.getByText(`${newFiles} of 2`, { exact: true }).waitFor();
    await press("Close");
  };
  const visit = async (link) => {
    const [site] = await Promise.all([page.context().waitForEvent("page"), link.click()]);
    await site.waitForURL(/blog\.localhost/);
    const text = await site.locator("body").innerText();
    await site.close();
    return text;
  };
  const siteLink = page.getByRole("link", { name: "Visit site" });
  const visits = [];

  await deploy(firstFolder, "Site name", "blog", 2);
  visits.push(await visit(siteLink));
  await deploy(secondFolder, "Message", message, 1);
  visits.push(await visit(siteLink));

  await press("Roll back");
  await press("Roll back site");
  await page.getByRole("button", { name: /receipt/i }).click();
  await tab.status("Change applied on 3 of 3 edges").waitFor();
  await page.goBack();
  visits.push(await visit(siteLink));
  const superseded = page.getByRole("row").filter({ hasText: "Superseded" });
  assert((await superseded.innerText()).includes(message));
  visits.push(await visit(superseded.getByRole("link")));

  await tab.goToSiteTab("Domains");
  await press("Add domain");
  await page.getByLabel("Domain name").fill("www.example.com");
  await press("Save domain");
  await page.getByRole("dialog", { name: "Add a domain" }).waitFor({ state: "detached" });
  await press("Check now");
  await page.getByText("Checked www.example.com: Waiting for DNS").first().waitFor();
  const records = page.getByRole("list", { name: "DNS records for www.example.com" });
  await records.filter({ hasText: /TXT name.*No record.*CNAME name.*No record/ }).waitFor();
  await tab.status(/^Deployed .+, 1 domain waiting for DNS$/).waitFor();
  const faults = await new Inspector(modules).faults(tab);

  await tab.goToSiteTab("Settings");
  await press("Delete this site");
  await page.getByLabel("To confirm, type").fill("blog");
  await press("Delete site");
  await page.getByText("No deployed sites yet").waitFor();
  tell({ visits, faults: [...faults, ...tab.faults()] });
});
