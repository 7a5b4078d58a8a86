// Somebody opens the dashboard for the first time, and does what it is there for.
//
// node visit.mjs MODULES URL KEY
import assert from "node:assert/strict";
import { Tab, withBrowser } from "./tab.mjs";
import { ask } from "./test.mjs";

const [modules, url, key] = process.argv.slice(2);

await withBrowser(modules, async (browser) => {
  const tab = await Tab.open(browser, url);
  await tab.signIn(key);
  const urls = await bringsFile(tab);
  await ask({ brought: urls, faults: tab.faults() });
  await purges(tab, urls[0]);
  await ask({ purged: urls[0], faults: tab.faults() });
  await givesKeyAndTakesItBack(tab);
  await sharesSessionWithSecondTab(tab);
  await tab.page.close();
  await ask({ revoked: "ci", faults: tab.faults() });
  await staysWhileControlPlaneIsKilled(await Tab.open(browser, url));
});

/** Makes a public vault, and uploads a file into it while the publisher is busy; where the page says that each region has it. */
async function bringsFile(tab) {
  const { page } = tab;
  await tab.goTo("Files");
  await page.getByRole("button", { name: "Create vault" }).first().click();
  const dialog = page.getByRole("dialog", { name: "Create a vault" });
  await dialog.getByLabel("Name", { exact: true }).fill("photos");
  await dialog.getByLabel("Access", { exact: true }).selectOption("public");
  await dialog.getByText("Anyone can download the files of a public vault.").waitFor();
  await dialog.getByLabel("Store small files in batches").uncheck();
  await dialog.getByRole("button", { name: "Create vault" }).click();
  await dialog.waitFor({ state: "detached" });
  await tab.goTo("Uploads");
  await page.getByLabel("Vault", { exact: true }).selectOption("photos (public)");
  const cat = { name: "cat.txt", mimeType: "text/plain", buffer: Buffer.from("a cat") };
  await page.locator("input[data-choose=files]").setInputFiles(cat);
  await page.getByText(/^Estimated cost: [\d.]+ WAL$/).waitFor();
  await page.getByRole("button", { name: "Upload 1 file" }).click();
  await page.getByText("is overloaded").waitFor();
  await tab.status(/^1 file processing$/).waitFor();
  await ask({ waits: cat.name, faults: tab.faults() });
  await page.getByText("Served in 3 regions").waitFor();
  await tab.goTo("Files");
  await page.getByRole("link", { name: "photos" }).click();
  await page.getByRole("link", { name: "cat.txt" }).click();
  const urls = [];
  for (const region of ["asia-pacific", "eu-west", "us-west"]) {
    await page.getByRole("button", { name: /^Region:/ }).click();
    await page.getByRole("menuitemradio", { name: region }).click();
    await page.getByRole("button", { name: `Region: ${region}` }).waitFor();
    const line = page.getByText("By blob ID", { exact: true }).locator("xpath=..");
    urls.push(await line.getByRole("link").getAttribute("href"));
  }
  return urls;
}

/** Removes what has this address from every edge, and waits for the receipt of all of them. */
async function purges(tab, address) {
  const { page } = tab;
  await tab.goTo("Purges");
  await page.getByRole("button", { name: "Purge cache" }).click();
  await page.getByLabel("IDs or URLs (one per line)").fill(address);
  await page.getByRole("button", { name: "Review purge" }).click();
  await page.getByRole("button", { name: "Purge 1 blob" }).click();
  await page.waitForURL(/[?&]id=chg_/);
  await tab.status("1 blob purged on 3 of 3 edges").waitFor();
}

/** Makes a key that may see files, has the test use it, and revokes it. */
async function givesKeyAndTakesItBack(tab) {
  const { page } = tab;
  await tab.goTo("API keys");
  await page.getByRole("button", { name: "Create API key" }).click();
  const made = page.getByRole("dialog", { name: "Create an API key" });
  await made.getByLabel("Name", { exact: true }).fill("ci");
  await made.getByLabel("View files and vaults").check();
  await made.getByRole("button", { name: "All tenants" }).click();
  await made.getByRole("button", { name: "Create key" }).click();
  const secret = page.getByRole("dialog", { name: "Secret for API key ci" });
  const text = await secret.locator("code").innerText();
  await page.getByRole("button", { name: "I have stored it" }).click();
  await ask({ made: text });
  await page.getByRole("table", { name: "API keys" }).getByText("ci", { exact: true }).click();
  await page.getByRole("button", { name: "Revoke key" }).click();
  const confirmation = page.getByRole("dialog", { name: "Revoke API key ci?" });
  await confirmation.getByRole("button", { name: "Revoke key" }).click();
  await page.getByText("API key ci revoked").first().waitFor();
}

/** Checks that a second tab is signed in without entering the key, and that signing out there signs out both tabs. */
async function sharesSessionWithSecondTab(first) {
  // Unlike `window.open`, `newPage` does not copy the first tab's session storage.
  const second = new Tab(await first.page.context().newPage(), url);
  await second.page.goto(url);
  await second.status(/^Serving, /).waitFor();
  await second.settled();
  const localStorageJson = await second.page.evaluate(() => JSON.stringify({ ...localStorage }));
  assert(!localStorageJson.includes(key), "the API key is in local storage");

  await second.page.getByRole("button", { name: "Sign out" }).click();
  for (const { page } of [second, first]) {
    await page.getByRole("button", { name: "Sign in" }).waitFor();
    const sessionStorageJson = await page.evaluate(() => JSON.stringify({ ...sessionStorage }));
    assert(!sessionStorageJson.includes(key), "the API key is in session storage after sign-out");
  }
  await second.page.close();
  assert.deepEqual(second.faults(), []);
}

/** Has the page open while the control plane is killed, and away for longer than anybody wants to wait. */
async function staysWhileControlPlaneIsKilled(tab) {
  const { page } = tab;
  await page.clock.install();
  // An outage can begin before a panel's code has loaded.
  await page.route("**/assets/region-timeline-*.js", (route) => route.abort());
  await tab.signIn(key);
  await page.getByText("Could not load this panel").first().waitFor();
  const state = page.getByRole("banner").getByRole("status");
  await state.getByText("Live").waitFor();
  await ask({ kill: "the control plane" });
  await state.getByText("Reconnecting").waitFor();
  await page.clock.fastForward("01:00");
  await page.getByText("The control plane has been unreachable since").waitFor();
  await ask({ start: "the control plane" });
  await page.clock.fastForward("01:00");
  await state.getByText("Live").waitFor();
  await tab.status(/^Serving, /).waitFor();
}
