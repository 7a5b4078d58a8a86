// Makes every call that Tusky's own SDK has, and prints their names.
//
// node tusky.mjs MODULES API CDN KEY FILE [through|auth]
//
// What passes through a control plane has no calls about keys and sign-ins: those are to fail then.
// With `auth`, the script stops after those calls.
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";

const [modules, apiUrl, cdnUrl, apiKey, file, mode] = process.argv.slice(2);
const through = mode === "through";
const sdk = createRequire(join(modules, "/")).resolve("@tusky-io/ts-sdk");

// It knows three places by name, and no other can be given to it: what it asks the local one for goes to this one.
const axios = createRequire(sdk)("axios");
const create = axios.create;
axios.create = (options) => {
  const client = create(options);
  const here = (config) => ({ ...config, url: config.url.replace("http://localhost:3100", apiUrl) });
  client.interceptors.request.use(here);
  return client;
};
const { Tusky } = createRequire(sdk)(sdk);

// It prints headers of its own accord.
const print = console.log;
console.log = () => {};

const [known, called] = [new Set(), new Set()];

// A module whose calls are noted, beside those that it has.
function noted(name, module) {
  for (let its = Object.getPrototypeOf(module); its !== Object.prototype; its = Object.getPrototypeOf(its)) {
    for (const call of Object.getOwnPropertyNames(its)) if (call !== "constructor") known.add(`${name}.${call}`);
  }
  const get = (target, call) => {
    if (typeof target[call] === "function") called.add(`${name}.${call}`);
    return typeof target[call] === "function" ? target[call].bind(target) : target[call];
  };
  return new Proxy(module, { get });
}

async function open(options) {
  const tusky = await Tusky.init({ env: "local", ...options });
  tusky.api.config = { apiUrl, cdnUrl };
  const names = ["me", "vault", "folder", "file", "zip", "nft", "trash", "storage", "apiKey"];
  return Object.assign(Object.fromEntries(names.map((name) => [name, noted(name, tusky[name])])), { tusky });
}

const home = mkdtempSync(join(tmpdir(), "wcdn-tusky-"));
const content = readFileSync(file);
const ids = (things) => things.map((thing) => thing.id);

async function collected(stream) {
  const pieces = [];
  for (const reader = stream.getReader(); ; ) {
    const { done, value } = await reader.read();
    if (done) return Buffer.concat(pieces);
    pieces.push(value);
  }
}

async function files(it, vault, folder) {
  const id = await it.file.upload(vault, file, { name: "film.ts", mimeType: "video/mp2t" });
  const found = await it.file.get(id);
  assert.deepEqual([found.name, found.mimeType, found.parentId], ["film.ts", "video/mp2t", vault]);
  assert.ok(content.equals(Buffer.from(await it.file.arrayBuffer(id))));
  assert.ok(content.equals(await collected(await it.file.stream(id))));
  assert.ok(content.equals(await collected((await it.file.streamWithHeaders(id)).stream)));
  assert.ok(content.equals(readFileSync(await it.file.download(id, { path: join(home, "film.ts") }))));
  await it.file.aesKey(found);
  const uploader = await it.file.uploader(vault, Buffer.from("a note"), { name: "note.txt" });
  await new Promise((onSuccess, onError) => {
    Object.assign(uploader.options, { onSuccess, onError });
    uploader.start();
  });
  assert.equal((await it.file.rename(id, "other.ts")).name, "other.ts");
  assert.equal((await it.file.move(id, folder)).parentId, folder);
  assert.deepEqual(ids((await it.file.list({ parentId: folder })).items), [id]);
  await it.file.delete(id);
  await it.file.restore(id);
  assert.equal((await it.file.listAll({ vaultId: vault, status: "active" })).length, 2);
  await assert.rejects(it.file.deletePermanently(id));
  await it.file.delete(id);
  await it.file.deletePermanently(id);
  await assert.rejects(it.file.get(id));
}

async function folders(it, vault) {
  const { id } = await it.folder.create(vault, "drafts");
  assert.equal((await it.folder.rename(id, "papers")).name, "papers");
  const { folderIdMap } = await it.folder.createTree(vault, ["2025", "2025/may"]);
  const inner = folderIdMap["2025/may"];
  assert.equal((await it.folder.get(inner)).parentId, folderIdMap["2025"]);
  assert.equal((await it.folder.move(inner, id)).parentId, id);
  mkdirSync(join(home, "tree/sub"), { recursive: true });
  writeFileSync(join(home, "tree/sub/a.txt"), "a");
  const uploaded = await it.folder.upload(vault, join(home, "tree"), { skipHidden: true });
  assert.deepEqual(ids((await it.folder.list({ parentId: id })).items), [inner]);
  assert.equal((await it.folder.listAll({ vaultId: vault })).length, 4);
  const sub = uploaded.folderIdMap.sub;
  await it.folder.delete(sub);
  await it.folder.restore(sub);
  await it.folder.delete(sub);
  await it.folder.deletePermanently(sub);
  return id;
}

async function vaults(it, encrypted) {
  const { id } = await it.vault.create("films", { encrypted, description: "All of them" });
  assert.equal((await it.vault.rename(id, "films of 2025")).name, "films of 2025");
  await it.vault.update(id, { tags: ["film"], description: "Some of them" });
  const found = await it.vault.get(id);
  assert.deepEqual([found.name, found.description], ["films of 2025", "Some of them"]);
  assert.ok(ids((await it.vault.list()).items).includes(id));
  assert.ok(ids(await it.vault.listAll()).includes(id));
  const { membership } = await it.vault.airdropAccess(id, { role: "viewer", name: "a friend" });
  assert.equal((await it.vault.changeAccess(membership.id, "contributor")).role, "contributor");
  await it.vault.revokeAccess(membership.id);
  assert.deepEqual((await it.vault.members(id)).map((member) => member.status).sort(), ["accepted", "revoked"]);
  await files(it, id, await folders(it, id));
  await assert.rejects(it.vault.delete(id));
  await it.vault.purge(id);
  await it.vault.delete(id);
}

// An archive of one file that is not compressed: a header, its bytes, and the list of all.
function archive(name, text) {
  const [path, bytes] = [Buffer.from(name), Buffer.from(text)];
  const common = Buffer.alloc(26);
  common.writeUInt16LE(10, 0);
  common.writeUInt32LE(crc32(bytes), 10);
  common.writeUInt32LE(bytes.length, 14);
  common.writeUInt32LE(bytes.length, 18);
  common.writeUInt16LE(path.length, 22);
  const local = Buffer.concat([Buffer.from("PK\x03\x04"), common, path, bytes]);
  const listed = Buffer.concat([Buffer.from("PK\x01\x02\x0a\x00"), common, Buffer.alloc(14), path]);
  const end = Buffer.alloc(22);
  end.write("PK\x05\x06");
  end.writeUInt16LE(1, 8);
  end.writeUInt16LE(1, 10);
  end.writeUInt32LE(listed.length, 12);
  end.writeUInt32LE(local.length, 16);
  return Buffer.concat([local, listed, end]);
}

function crc32(bytes) {
  let sum = ~0;
  for (const byte of bytes) {
    sum ^= byte;
    for (let n = 0; n < 8; n++) sum = (sum >>> 1) ^ (0xedb88320 & -(sum & 1));
  }
  return ~sum >>> 0;
}

async function archives(it) {
  const { id } = await it.vault.create("archives", { encrypted: false });
  const upload = await it.zip.upload(id, archive("a.txt", "from an archive"));
  const [found] = await it.file.listAll({ uploadId: upload });
  assert.equal(Buffer.from(await it.file.arrayBuffer(found.id)).toString(), "from an archive");
  await it.zip.uploader(id);
  const nft = await it.nft.mint({ name: "a", fileId: found.id });
  assert.equal((await it.nft.get(nft.id)).name, "a");
  const collection = await it.nft.mintCollection({ description: "all", folderId: id });
  assert.equal((await it.nft.getCollection(collection.id)).description, "all");
  for (const list of ["list", "listCollections"]) assert.ok((await it.nft[list]()).items.length > 0);
  for (const list of ["listAll", "listAllCollections"]) assert.ok((await it.nft[list]()).length > 0);
  await it.file.delete(found.id);
  assert.deepEqual(ids(await it.file.listAll({ parentId: (await it.trash.get()).id })), [found.id]);
  assert.equal((await it.trash.empty()).size, 0);
}

async function secrets(it) {
  await it.me.changePassword("first", "second");
  const { backupPhrase } = await it.me.backupPassword("second");
  await it.me.resetPassword(backupPhrase, "third");
  await it.me.importEncryptionSessionFromPassword("third");
  assert.ok(await it.me.hasEncryptionSession());
  await it.me.importEncryptionSessionFromKeystore();
  await it.me.clearEncryptionSession();
  await it.me.resetEncryptionKeys();
}

async function account(it) {
  assert.equal((await it.me.update({ name: "Walrus" })).name, "Walrus");
  assert.equal((await it.me.get()).name, "Walrus");
  assert.ok((await it.storage.get()).storageAvailable > 0);
}

async function keys(it) {
  if (through) {
    for (const call of ["generate", "list", "listAll", "revoke"]) await assert.rejects(it.apiKey[call]("a"));
    return;
  }
  const { key } = await it.apiKey.generate();
  assert.equal((await it.apiKey.list()).items.length, (await it.apiKey.listAll()).length);
  assert.equal((await it.apiKey.revoke(key)).status, "revoked");
}

// A wallet signs what it is told to, and needs no key.
async function wallet() {
  const { Ed25519Keypair } = createRequire(sdk)("@mysten/sui/keypairs/ed25519");
  const it = await open({ wallet: { keypair: new Ed25519Keypair() } });
  if (through) return assert.rejects(it.tusky.auth.signIn());
  await it.tusky.auth.signIn();
  assert.ok((await it.me.get()).address);
  await it.tusky.api.verifyMe();
  const grant = { authProvider: "Google", grantType: "code", authCode: "a" };
  assert.ok((await it.tusky.api.generateJWT(grant)).idToken);
  await it.tusky.signOut();
}

async function remainingCalls(it) {
  await it.me.setupPassword("first");
  await it.tusky.addEncrypter({ password: "first" });
  const sealed = await open({ apiKey, encrypter: { password: "first" } });
  await vaults(it, false);
  await vaults(sealed, true);
  await archives(it);
  await secrets(it);
  assert.deepEqual([...known].filter((call) => !called.has(call)), []);
}

try {
  const it = await open({ apiKey });
  await account(it);
  await keys(it);
  await wallet();
  if (mode !== "auth") await remainingCalls(it);
  print(JSON.stringify([...called].sort()));
} catch (error) {
  console.error(error.stack ?? String(error));
  process.exitCode = 1;
} finally {
  rmSync(home, { recursive: true, force: true });
}
