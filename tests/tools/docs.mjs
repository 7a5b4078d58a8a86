// Opens the description of the API in a browser, gives it a key, makes one call, and says what came of it.
//
// node docs.mjs MODULES URL KEY short|full
import { withBrowser } from "./browser/tab.mjs";

const [modules, url, key, depth] = process.argv.slice(2);

/** Reduces the description to the operation that the script calls. Swagger UI is slow to process all of it. */
function excerpt(description) {
  const paths = { "/nodes": { get: description.paths["/nodes"].get } };
  const components = { securitySchemes: description.components.securitySchemes };
  const addReferences = (value) => {
    for (const [, kind, name] of JSON.stringify(value).matchAll(/"#\/components\/(\w+)\/([^"]+)"/g)) {
      components[kind] ??= {};
      if (name in components[kind]) continue;
      components[kind][name] = description.components[kind][name];
      addReferences(components[kind][name]);
    }
  };
  addReferences(paths);
  return { ...description, paths, components };
}

const told = { errors: [], requests: [] };
await withBrowser(modules, async (browser) => {
  const page = await browser.newPage();
  page.on("console", (message) => message.type() === "error" && told.errors.push(message.text()));
  page.on("pageerror", (error) => told.errors.push(String(error)));
  page.on("request", (request) => told.requests.push(request.url()));
  if (depth === "short") {
    await page.route("**/openapi.json", async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, json: excerpt(await response.json()) });
    });
  }
  await page.goto(url, { waitUntil: "networkidle" });
  told.title = await page.locator(".info .title").first().innerText();
  told.operations = await page.locator(".opblock").count();
  await page.locator("button.authorize").first().click();
  await page.locator(".auth-container input").first().fill(key);
  await page.locator(".auth-btn-wrapper button.authorize").first().click();
  await page.locator(".auth-btn-wrapper button.btn-done").first().click();
  const call = page.locator("#operations-system-listNodes");
  await call.locator(".opblock-summary-control").click();
  await call.locator("button.execute").click();
  const answer = call.locator(".live-responses-table .response").first();
  await answer.waitFor();
  told.status = (await answer.locator(".response-col_status").innerText()).trim();
  told.body = await answer.locator("pre").first().innerText();
});
console.log(JSON.stringify(told));
