// For each folder, reports the review that the deploy dialog shows, then accepts every risk and deploys.
//
// node review.mjs MODULES URL KEY DEPLOYS_JSON SCREENSHOT
import { Inspector } from "./inspect.mjs";
import { Tab, withBrowser } from "./tab.mjs";
import { ask } from "./test.mjs";

const [modules, url, key, deploys, screenshot] = process.argv.slice(2);

await withBrowser(modules, async (browser) => {
  const tab = await Tab.open(browser, url);
  const { page } = tab;
  const dialog = page.getByRole("dialog", { name: "Deploy a folder" });
  const submit = dialog.getByRole("button", { name: /^Deploy \d/ });
  const risks = dialog.getByRole("group", { name: "Risks" });
  const failure = dialog.getByText("The review failed");
  // The estimate follows a successful review.
  const reviewed = dialog.getByText("Estimated cost").or(failure);
  await tab.signIn(key);

  let isInspected = false;
  for (const { site, folder, dropsFallback } of JSON.parse(deploys)) {
    await page.goto(`${url}/sites?site=${site}`);
    await page.getByRole("navigation", { name: "Site sections" }).waitFor();
    await page.locator("input[data-choose=folder]").setInputFiles(folder);
    await reviewed.waitFor();
    if (dropsFallback) {
      await dialog.getByRole("checkbox", { name: "Single-page app", checked: true }).click();
      await risks.waitFor();
    }

    const unaccepted = await risks.getByRole("checkbox", { checked: false }).count();
    const isInvalid = await failure.isVisible();
    const faults = tab.faults().filter((fault) => !(isInvalid && /\b400\b/.test(fault)));
    if (unaccepted > 0 && !isInspected) {
      faults.push(...(await new Inspector(modules).faults(tab)));
      await dialog.screenshot({ path: screenshot });
      isInspected = true;
    }
    const review = { text: await dialog.innerText(), unaccepted, isBlocked: await submit.isDisabled() };
    await ask({ review, faults });

    if (isInvalid) {
      await dialog.getByRole("button", { name: "Cancel" }).click();
    } else {
      for (const checkbox of await risks.getByRole("checkbox").all()) await checkbox.check();
      const command = await dialog.locator("code").innerText();
      await submit.click();
      await page.getByRole("dialog", { name: `Deployed to ${site}` }).getByRole("button", { name: "Close" }).click();
      await ask({ command, faults: tab.faults() });
    }
  }
});
