// Deploys a folder with the TypeScript SDK, and prints the control plane's refusal, or null if the deploy is live.
//
// node deploy.mjs URL KEY SITE FOLDER OPTIONS_JSON
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { ApiError, Client } from "@wcdn/client";

const [url, key, site, folder, options] = process.argv.slice(2);
const files = readdirSync(folder, { recursive: true, withFileTypes: true })
  .filter((entry) => entry.isFile())
  .map((entry) => join(entry.parentPath, entry.name))
  .map((file) => ({ path: relative(folder, file), content: readFileSync(file) }));

try {
  await new Client({ url, key }).deploy(site, files, JSON.parse(options));
  console.log("null");
} catch (error) {
  if (!(error instanceof ApiError)) throw error;
  const { code, message, risks } = error;
  console.log(JSON.stringify({ code, message, risks }));
}
