// A browser with a tab at the dashboard, which notes all that goes wrong there.
import { chromiumPath } from "./chromium.mjs";
import { createRequire } from "node:module";
import { join } from "node:path";

/** Calls that go on for as long as a page is open. */
const STREAMS = /\/api\/v1\/(live|analytics\/live)\b/;

/** As long as a page may take for anything while the machine compiles. */
const PATIENCE_MS = 30_000;

/**
 * Does `work` with a browser, and ends it whatever comes of that. If it fails, it says what was to be seen.
 *
 * `modules` is where its driver is. `flags` are additional command-line flags for Chromium.
 */
export async function withBrowser(modules, work, flags = []) {
  const { chromium } = createRequire(join(modules, "/"))("playwright-core");
  const browser = await chromium.launch({
    executablePath: chromiumPath(),
    args: ["--disable-gpu", "--disable-quic", "--disable-background-networking", ...flags],
  });
  try {
    return await work(browser);
  } catch (error) {
    for (const page of browser.contexts().flatMap((context) => context.pages())) {
      console.error(`${page.url()} shows:\n${await page.locator("body").innerText()}\n`);
    }
    throw error;
  } finally {
    await browser.close();
  }
}

export class Tab {
  /** What went wrong, in words, since it was last asked for. */
  #faults = [];
  /** Requests without an answer, each with what is to be done then. */
  #open = new Map();

  constructor(page, url) {
    this.page = page;
    this.url = url;
    page.on("console", (message) => {
      if (message.type() === "error") this.#faults.push(`the console says ${message.text()}`);
    });
    page.on("pageerror", (error) => this.#faults.push(`a script fails: ${error}`));
    page.on("dialog", (dialog) => {
      this.#faults.push(`a dialog opens: ${dialog.message()}`);
      void dialog.dismiss();
    });
    page.on("request", (request) => {
      if (STREAMS.test(request.url())) return;
      let resolve;
      const answered = new Promise((done) => {
        resolve = done;
      });
      this.#open.set(request, { answered, resolve });
    });
    page.on("requestfinished", (request) => this.#ended(request));
    page.on("requestfailed", (request) => {
      // A page that is left takes back what it asked for.
      const why = request.failure()?.errorText;
      if (why !== "net::ERR_ABORTED") this.#faults.push(`${request.url()} fails: ${why}`);
      this.#ended(request);
    });
    page.on("response", (response) => {
      if (response.status() >= 400) {
        this.#faults.push(`${response.request().method()} ${response.url()}: ${response.status()}`);
      }
    });
  }

  static async open(browser, url, options = {}) {
    const calm = { colorScheme: "light", reducedMotion: "reduce" };
    const context = await browser.newContext({ ...calm, ...options });
    context.setDefaultTimeout(PATIENCE_MS);
    return new Tab(await context.newPage(), url);
  }

  /** As somebody does who has a key and opens the address for the first time. */
  async signIn(key) {
    await this.page.goto(this.url);
    await this.page.getByLabel("API key").fill(key);
    await this.page.getByRole("button", { name: "Sign in" }).click();
    await this.page.getByRole("navigation", { name: "Main" }).waitFor();
  }

  /** The names of all pages that the sidebar leads to. */
  pages() {
    const entries = this.page.getByRole("navigation", { name: "Main" }).locator("li a");
    // What is wrong behind one stands beside its name.
    return entries.evaluateAll((links) =>
      links.map(({ childNodes }) => [...childNodes].find((node) => node instanceof Text).data),
    );
  }

  /** Leads to a page by the sidebar, and waits until all of it is there. */
  async goTo(name) {
    await this.page.getByRole("navigation", { name: "Main" }).getByRole("link", { name }).click();
    await this.page.waitForFunction((title) => document.title === title, `${name} · WCDN`);
    await this.settled();
  }

  /** Opens a tab of the current site's page, and waits for its data. */
  async goToSiteTab(name) {
    const link = this.page.getByRole("navigation", { name: "Site sections" }).getByRole("link", { name });
    await link.click();
    await link.and(this.page.locator("[aria-current]")).waitFor();
    await this.settled();
  }

  /** Waits until every call is answered, and nothing is left that stands for something else. */
  async settled() {
    // Until the page has data, its status line is empty or says that it is loading.
    await this.status(/^(?!Loading…$)./).waitFor();
    do {
      await Promise.all([...this.#open.values()].map(({ answered }) => answered));
      await this.page.waitForFunction(
        () => document.querySelector("h1") && !document.querySelector(".animate-breathe"),
      );
    } while (this.#open.size > 0);
  }

  /** Locates the status line below the page's heading, once it contains `text` (a string or a pattern). */
  status(text) {
    return this.page.locator("#page-status", { hasText: text });
  }

  /** What went wrong since this was last asked. */
  faults() {
    return this.#faults.splice(0);
  }

  #ended(request) {
    this.#open.get(request)?.resolve();
    this.#open.delete(request);
  }
}
