// Runs the application of docs/guides/user-uploads.md with custom domains. tests/tests/clients/user_uploads/own_domain.rs checks each step.
//
// node user_uploads_domain.mjs MODULES API_URL KEY PROJECT SCREENSHOTS TLS_PORT ROOT_CERTIFICATE
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import { withBrowser } from "./tab.mjs";
import { ask } from "./test.mjs";
import { assertUprightAvatar, openApp, upload } from "./user_uploads_app.mjs";

const [modules, apiUrl, key, project, screenshots, tlsPort, rootCertificate] = process.argv.slice(2);

const HOSTS = ["assets.customer.test", "files.customer.test"];
const DOCUMENT = "Résumé 2027.docx";

/** Verifies a host's certificate against Pebble's root, and returns the hash by which Chromium then trusts it. */
async function verifiedKeyHash(servername) {
  const socket = connect({ host: "127.0.0.1", port: tlsPort, servername, ca: readFileSync(rootCertificate) });
  await once(socket, "secureConnect");
  const publicKey = socket.getPeerX509Certificate().publicKey.export({ type: "spki", format: "der" });
  socket.destroy();
  return createHash("sha256").update(publicKey).digest("base64");
}

/** Returns a promise for the guide's log lines about the next `count` webhook requests. */
function webhookLines(count) {
  const { promise, resolve } = Promise.withResolvers();
  const lines = [];
  const log = console.error;
  console.error = (...line) => {
    if (line[0] !== "file.uploaded") return log(...line);
    if (lines.push(line) === count) resolve(lines);
  };
  return promise;
}

async function run(browser) {
  const { page } = await openApp(browser, { apiUrl, key, vault: "media" });
  await ask({ opened: page.url() });
  process.env.WEBHOOK_SECRET = readFileSync("webhook.secret", "utf8");
  const logged = webhookLines(2);

  const loaded = page.waitForResponse((response) => response.request().resourceType() === "image");
  await upload(page, "photo.jpg");
  await assertUprightAvatar(page);
  const avatar = await loaded;
  assert.ok(avatar.url().startsWith(`https://${HOSTS[0]}/uploads/ann/`), avatar.url());
  assert.match((await avatar.securityDetails()).issuer, /^Pebble/);

  await upload(page, DOCUMENT, "document");
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("link").click()]);
  assert.equal(download.suggestedFilename(), DOCUMENT);
  assert.ok(readFileSync(await download.path()).equals(readFileSync(DOCUMENT)));
  await page.screenshot({ path: join(screenshots, "user-uploads-domain.png") });

  for (const name of ["uploads/bob/a", "uploads/ann/"]) {
    const response = await fetch(new URL(`/download?name=${name}`, page.url()), { redirect: "manual" });
    assert.equal(response.status, 403, name);
  }
  const events = (await logged).map(([, , type, metadata]) => ({ type, ...JSON.parse(metadata) }));
  await ask({ downloaded: { url: download.url(), events: events.toSorted((a, b) => a.type.localeCompare(b.type)) } });
}

process.chdir(project);
const hashes = await Promise.all(HOSTS.map(verifiedKeyHash));
await withBrowser(modules, run, [
  `--host-resolver-rules=MAP *.customer.test 127.0.0.1:${tlsPort}`,
  `--ignore-certificate-errors-spki-list=${hashes.join(",")}`,
]);
