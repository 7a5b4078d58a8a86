// A person signs in with an OpenID Connect provider, approves a CLI login, and is then offboarded.
//
// node team.mjs MODULES URL KEY PROVIDER CODE_FILE
//
// PROVIDER is the JSON of the options of `startProvider`. Its redirect URI has another origin than URL. The test writes the
// code of the CLI login to CODE_FILE. KEY is not used.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Inspector } from "./inspect.mjs";
import { startProvider } from "./provider.mjs";
import { Tab, withBrowser } from "./tab.mjs";
import { ask, tell } from "./test.mjs";

const [modules, url, , providerJson, codeFile] = process.argv.slice(2);
const provider = JSON.parse(providerJson);
const SIGN_IN = `Sign in with ${new URL(provider.issuer).hostname}`;
const ROLE = "acme-developer";

const inspector = new Inspector(modules);
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const inspect = async (tab) => [...(await inspector.faults(tab, ["light"])), ...tab.faults()];

const stopProvider = await startProvider(modules, provider);
try {
  await withBrowser(modules, async (browser) => {
    const tab = await Tab.open(browser, url);
    // The provider's pages import a font from the internet.
    await tab.page.route(
      ({ hostname }) => hostname === "fonts.googleapis.com",
      (route) => route.fulfill({ contentType: "text/css", body: "" }),
    );
    await signIn(tab);
    await ask({ signedIn: true, faults: await inspect(tab) });
    await approveLogin(tab, readFileSync(codeFile, "utf8"));
    await ask({ approved: true, faults: tab.faults() });
    await seeOnlyOwnTenant(tab);
    await ask({ isolated: true, faults: tab.faults() });
    await failToSignInAgain(tab);
    // The browser reports the two expected refusals as errors.
    tell({ refused: true, faults: tab.faults().filter((fault) => !/\b40[13]\b/.test(fault)) });
  });
} finally {
  stopProvider();
}

/** Opens the approval page while signed out and at the wrong origin, and returns to it after signing in. */
async function signIn(tab) {
  const { page } = tab;
  await page.goto(new URL("/device", url).href);
  await page.getByRole("link", { name: SIGN_IN }).click();
  await press(page, SIGN_IN);

  await page.getByPlaceholder("Enter any login").fill("ann");
  await page.getByPlaceholder("and password").fill("any");
  await press(page, "Sign-in");
  await press(page, "Continue");

  await page.getByRole("heading", { name: "Choose a role" }).waitFor();
  assert.deepEqual(await inspect(tab), []);
  await press(page, ROLE);
  await page.getByRole("heading", { name: "Approve a CLI login" }).waitFor();
  assert.equal(page.url(), new URL("/device", provider.redirectUri).href);
  await page.getByRole("navigation", { name: "Main" }).getByText(`ann@example.com (${ROLE})`).waitFor();
}

async function approveLogin(tab, code) {
  const main = tab.page.getByRole("main");
  await main.getByLabel("Code", { exact: true }).fill(code);
  await press(main, "Continue");
  await main.getByText("127.0.0.1").waitFor();
  await main.getByText(ROLE, { exact: true }).waitFor();
  assert.deepEqual(await inspect(tab), []);
  await press(main, "Approve login");
  await main.getByText("Login approved").waitFor();
}

async function seeOnlyOwnTenant(tab) {
  const main = tab.page.getByRole("main");
  const open = (name) => tab.page.getByRole("navigation", { name: "Main" }).getByRole("link", { name }).click();
  const assertNoOtherTenant = async () => assert.doesNotMatch(await main.innerText(), /rival/);

  await open("Sites");
  await main.getByRole("table").getByText("blog", { exact: true }).first().waitFor();
  await assertNoOtherTenant();

  await open("Tenants");
  await tab.status(/^1 tenant$/).waitFor();
  await main.getByRole("table", { name: "Tenants" }).getByText("acme").click();
  await main.getByRole("link", { name: "blog", exact: true }).waitFor();
  await assertNoOtherTenant();

  await open("Team");
  await tab.status(/^2 sessions$/).waitFor();
  await main.getByRole("table", { name: "Your sessions" }).getByText("CLI", { exact: true }).waitFor();
  assert.deepEqual(await inspect(tab), []);
}

async function failToSignInAgain({ page }) {
  const ended = page.getByText("Your session has expired or was revoked");
  // The page may already have noticed, in which case a reload would clear the message.
  const link = page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Files" });
  await link.or(ended).waitFor();
  await link.evaluateAll((links) => links[0]?.click());
  await ended.waitFor();

  // The provider still knows the person, and returns at once.
  await press(page, SIGN_IN);
  await press(page, ROLE);
  await page.getByText("you were offboarded").waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.getItem("wcdn-key")), null);
}
