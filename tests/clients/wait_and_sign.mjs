// Tests upload-and-wait and local URL signing against a running fleet.
//
// node wait_and_sign.mjs URL KEY PUBLISHER
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { Client, signFileOffline, signFolderOffline, UploadFailed, WaitTimeout } from "@wcdn/client";

const [url, key, publisher] = process.argv.slice(2);
const wcdn = new Client({ url, key });
const [vault, name] = ["Büro", "Grüße/it's 100% (日本)?#+.txt"];

/** Returns the body, or the status of an error. */
async function get(url, init) {
  const response = await fetch(url, init);
  return response.ok ? response.text() : response.status;
}

/** Verifies a path from the API, and signs it again without the field that names the API key. */
function withoutSigner(path, signedPath) {
  const sign = (fields) => {
    const hmac = createHmac("sha256", Buffer.from(secret.secret, "hex"));
    hmac.update(["wcdn link 1", fields.join("~"), signedPath].join("\n"));
    return [...fields, hmac.digest("base64url")].join("~");
  };
  const token = path.split("/")[3];
  const fields = token.split("~").slice(0, -1);
  assert.match(fields.at(-1), /^k/);
  assert.equal(sign(fields), token);
  return path.replace(token, sign(fields.slice(0, -1)));
}

await wcdn.call("createVault", { body: { name: vault, access: "private" } });
const secret = await wcdn.call("getLinkSecret", { id: vault });
const options = { tags: ["a"], headers: { "Content-Language": "de" }, remainingFiles: 0, wait: 100 };
const file = await wcdn.upload(vault, Buffer.from("hello"), name, options);
assert.deepEqual([file.name, file.tags, Object.keys(file.urls).length], [name, ["a"], 3]);
let edge;
const sign = (path, options) => signFileOffline(secret, { vault, path, edge, ...options });
const signFolder = (target) => signFolderOffline(secret, { vault, edge, ...target });
for (const byId of Object.values(file.urls)) {
  edge = new URL(byId).origin;
  assert.equal(await get(await sign(name)), "hello");
  assert.match(await get(byId), /^age-encryption\.org/);
}
assert.equal((await fetch(await sign(name))).headers.get("content-language"), "de");

assert.equal(await get(await sign(name.normalize("NFD"))), "hello");
const [folder, last] = [await signFolder({ path: "Grüße/" }), encodeURIComponent(name.split("/")[1])];
assert.equal(await get(folder + last), "hello");
assert.equal(await get(`${folder}../other.txt`), 403);
assert.equal(await get(`${await signFolder({ wholeVault: true })}Grüße/${last}`), "hello");
const head = await sign(name, { headOnly: true, network: "127.0.0.1" });
assert.deepEqual([await get(head, { method: "HEAD" }), await get(head)], ["", 403]);
assert.equal(await get(await sign(name, { network: "203.0.113.0/24" })), 403);

const [expires, network] = [new Date(Date.now() + 86_400_000), "2001:0DB8:0::/32"];
for (const [covers, method, offline, target] of [
  ["file", "signFile", signFileOffline, { path: name }],
  ["folder", "signFolder", signFolderOffline, { path: "Grüße/a/" }],
  ["vault", "signFolder", signFolderOffline, { wholeVault: true }],
]) {
  const link = await wcdn[method]({ vault, ...target, until: expires.toISOString(), network });
  assert.deepEqual([link.covers, link.coveredPath], [covers, target.path]);
  const expected = withoutSigner(link.path, (target.path ?? "").replace(/\/$/, ""));
  assert.equal(await offline(secret, { vault, ...target, expires, network }), expected);
}
const avatar = { vault, path: name, image: { width: 64 } };
await assert.rejects(wcdn.signFile(avatar), /does not resize images/);
await assert.rejects(signFileOffline(secret, avatar), /does not resize images/);
await wcdn.call("updateVault", { id: vault, ifMatch: "*", body: { resizeImages: true } });
const resizing = await wcdn.call("getLinkSecret", { id: vault });
for (const image of [{}, { height: 9, fit: "contain" }, { width: 8, height: 9, fit: "Cover", format: "jpg" }]) {
  const target = { vault, path: name, network, headOnly: true, image };
  const link = await wcdn.signFile({ ...target, until: expires.toISOString() });
  assert.equal(await signFileOffline(resizing, { ...target, expires }), withoutSigner(link.path, name));
}
for (const path of ["/a", "a/../b"]) await assert.rejects(sign(path), RangeError);
for (const expires of [-1, Date.now()]) await assert.rejects(sign("a", { expires }), RangeError);
for (const network of ["", "1.2.3", "abc", "1.2.3.4/33", ":::"]) {
  await assert.rejects(sign("a", { network }), RangeError);
}

await get(`${publisher}/_faults`, { method: "PUT", body: '{"refuse": true}' });
const timeout = await wcdn.upload(vault, "never", "never.txt", { wait: 0 }).catch((error) => error);
assert(timeout instanceof WaitTimeout, timeout);
await assert.rejects(wcdn.waitForFile(timeout.file, { timeout: 100 }), UploadFailed);
