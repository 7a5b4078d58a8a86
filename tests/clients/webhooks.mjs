// Uploads a file, and receives what a webhook is told of it: each message is checked by the package `standardwebhooks`, as receivers
// are advised to. Prints the name of the file.
//
// node webhooks.mjs MODULES ENDPOINT KEY VAULT FILE
import assert from "node:assert/strict";
import { openAsBlob } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { join } from "node:path";

const [modules, endpoint, key, vault, file] = process.argv.slice(2);
const { Webhook, WebhookVerificationError } = createRequire(join(modules, "/"))("standardwebhooks");
const api = endpoint.replace(/\/uploads$/, "");

// What came, and whoever waits for more.
const [arrived, waiting] = [[], []];
const server = createServer((request, response) => {
  const pieces = [];
  request.on("data", (piece) => pieces.push(piece));
  request.on("end", () => {
    const message = { headers: request.headers, body: Buffer.concat(pieces).toString() };
    response.writeHead(204).end();
    const next = waiting.shift();
    if (next) next(message);
    else arrived.push(message);
  });
});
await new Promise((done) => server.listen(0, "127.0.0.1", done));

const next = () => (arrived.length > 0 ? arrived.shift() : new Promise((done) => waiting.push(done)));

async function post(path, body) {
  const headers = { "x-api-key": key };
  if (!(body instanceof FormData)) {
    headers["content-type"] = "application/json";
    body = JSON.stringify(body);
  }
  const answer = await fetch(api + path, { method: "POST", headers, body });
  const text = await answer.text();
  assert(answer.ok, `${path}: ${answer.status} ${text}`);
  return JSON.parse(text);
}

const isForged = (check) => assert.throws(check, WebhookVerificationError);

try {
  const url = `http://127.0.0.1:${server.address().port}/`;
  const { secret } = await post("/webhooks", { name: "cms", url, events: ["file.*"], allVaults: true });
  const receiver = new Webhook(secret);
  const form = new FormData();
  form.append("vault", vault);
  form.append("file", await openAsBlob(file), "told.bin");
  const { files } = await post("/files", form);

  // Of one file, in the order in which things happen.
  for (const type of ["file.uploaded", "file.certified", "file.served"]) {
    const { headers, body } = await next();
    const event = receiver.verify(body, headers);
    assert.equal(event.type, type);
    assert.equal(event.data.id, files[0].id);
    assert.equal(event.data.name, "told.bin");
    isForged(() => receiver.verify(body.replace("told.bin", "tolD.bin"), headers));
    isForged(() => receiver.verify(body, { ...headers, "webhook-id": "msg_another" }));
    isForged(() => receiver.verify(body, { ...headers, "webhook-timestamp": `${headers["webhook-timestamp"] - 1}` }));
    isForged(() => new Webhook(`whsec_${Buffer.alloc(32, 7).toString("base64")}`).verify(body, headers));
  }

  // While the secret is changed, a receiver may have either.
  const rotated = await post("/webhooks/cms/rotate", { grace: "1h" });
  assert.notEqual(rotated.secret, secret);
  await post("/webhooks/cms/test", {});
  const { headers, body } = await next();
  for (const known of [secret, rotated.secret]) {
    assert.equal(new Webhook(known).verify(body, headers).type, "test");
  }
  // Without grace the former one ends at once.
  const last = await post("/webhooks/cms/rotate", { grace: "0s" });
  await post("/webhooks/cms/test", {});
  const latest = await next();
  assert.equal(new Webhook(last.secret).verify(latest.body, latest.headers).type, "test");
  isForged(() => new Webhook(rotated.secret).verify(latest.body, latest.headers));
  assert.equal(arrived.length, 0, "nothing is told twice");
  console.log(JSON.stringify(["told.bin"]));
} catch (error) {
  console.error(String(error?.stack ?? error));
  process.exitCode = 1;
} finally {
  server.closeAllConnections();
  server.close();
}
