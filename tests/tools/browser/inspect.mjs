// What is wrong with a page as it is: for who cannot see it, who has a phone, and who reads what others wrote.
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";

/** The success criteria of WCAG 2.2, levels A and AA, as far as a program can tell. */
const CRITERIA = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];

/** axe counts the heading order as a best practice, so the criteria omit it. */
const ALL_RULES = { runOnly: { type: "tag", values: CRITERIA }, rules: { "heading-order": { enabled: true } } };

export const ALL_VIEWS = ["light", "dark", "phone"];

const DESK = { width: 1440, height: 900 };
const PHONE = { width: 360, height: 780 };

/** Saves the page as `SCRIPT-NAME.png`, if WCDN_SCREENSHOTS names a folder. */
export async function screenshot(page, name) {
  const folder = process.env.WCDN_SCREENSHOTS;
  if (!folder) return;
  const file = `${basename(process.argv[1], ".mjs")}-${name}`.replace(/\W+/g, "-");
  await page.screenshot({ path: join(folder, `${file}.png`), fullPage: true });
}

/** Waits for the frame in which the sidebar and the charts follow a new size or theme. */
async function waitForRedraw(page) {
  await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
}

export class Inspector {
  #axe;
  #savedPages = 0;

  /** `modules` is where axe-core is. */
  constructor(modules) {
    this.#axe = readFileSync(join(modules, "axe-core", "axe.min.js"), "utf8");
  }

  /**
   * Returns the page's faults as text. It always checks for injected markup and for overflow on a phone.
   *
   * axe takes most of the time, so `views` selects where it runs.
   */
  async faults({ page }, views = ALL_VIEWS) {
    const faults = await page.evaluate(strange);
    await page.setViewportSize(DESK);
    if (views.includes("light")) faults.push(...(await this.#violations(page, "light", ALL_RULES)));
    // Of all rules, one depends on colours, and one on room.
    const rule = (name) => ({ runOnly: { type: "rule", values: [name] } });
    if (views.includes("dark")) {
      await page.emulateMedia({ colorScheme: "dark" });
      faults.push(...(await this.#violations(page, "dark", rule("color-contrast"))));
      await page.emulateMedia({ colorScheme: "light" });
    }
    await page.setViewportSize(PHONE);
    await waitForRedraw(page);
    faults.push(...(await page.evaluate(wide)));
    if (views.includes("phone")) faults.push(...(await this.#violations(page, "on a phone", rule("target-size"))));
    if (process.env.WCDN_SCREENSHOTS) await this.#saveScreenshots(page);
    await page.setViewportSize(DESK);
    return faults;
  }

  /** Saves the page at both widths and in both themes, ending with the light one. */
  async #saveScreenshots(page) {
    const { pathname, search } = new URL(page.url());
    const name = `${String(++this.#savedPages).padStart(2, "0")}${pathname}${search}`.slice(0, 48);
    for (const [width, size] of Object.entries({ phone: PHONE, desktop: DESK })) {
      await page.setViewportSize(size);
      for (const colorScheme of ["dark", "light"]) {
        await page.emulateMedia({ colorScheme });
        await waitForRedraw(page);
        await screenshot(page, `${name}-${width}-${colorScheme}`);
      }
    }
  }

  async #violations(page, where, options) {
    if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(this.#axe);
    const run = (selection) => window.axe.run({ ...selection, resultTypes: ["violations"] });
    const { violations } = await page.evaluate(run, options);
    return violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, any, all, none }) => {
        const why = [...any, ...all, ...none].map(({ message }) => message).join("; ");
        return `${where}, ${id}: ${html.slice(0, 200)}: ${why}`;
      }),
    );
  }
}

/** What users wrote has become more than text, or turns the text around it. Runs in the page. */
function strange() {
  const elements = [...document.querySelectorAll("[data-hostile]")];
  const links = [...document.links].filter(({ protocol }) => !/^https?:$/.test(protocol));
  // Isolates are the page's own, and end where its texts do.
  const turning = /.{0,20}[\u202a-\u202e].{0,20}/u.exec(document.body.innerText);
  return [
    ...elements.map(({ outerHTML }) => `a text became an element: ${outerHTML}`),
    ...links.map(({ href }) => `a link leads nowhere in the web: ${href}`),
    ...(turning ? [`a text turns others around: ${JSON.stringify(turning[0])}`] : []),
  ];
}

/** What is wider than the window. Runs in the page. */
function wide() {
  const { clientWidth, scrollWidth } = document.documentElement;
  if (scrollWidth <= clientWidth) return [];
  const beyond = [...document.querySelectorAll("body *")].filter(
    (element) => element.getBoundingClientRect().right > clientWidth,
  );
  const first = beyond[0]?.outerHTML.slice(0, 200);
  return [`on a phone it is ${scrollWidth} wide, where ${clientWidth} are seen: ${first}`];
}
