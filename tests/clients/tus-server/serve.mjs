// @tus/server with its file store, as its documentation has it.
//
// node serve.mjs MODULES FOLDER PORT [--sync]
import { open } from "node:fs/promises";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

const [modules, directory, port, option] = process.argv.slice(2);
const load = (name) => import(pathToFileURL(createRequire(join(modules, "/")).resolve(name)));
const { Server } = await load("@tus/server");
const { FileStore } = await load("@tus/file-store");

async function flush(path, method) {
  const file = await open(path);
  try {
    await file[method]();
  } finally {
    await file.close();
  }
}

// Makes each request durable before its response, as the control plane does.
class SyncingFileStore extends FileStore {
  async create(upload) {
    const created = await super.create(upload);
    await flush(join(directory, `${upload.id}.json`), "datasync");
    await flush(directory, "sync");
    return created;
  }

  // The offset is the length of the file, so one sync covers both.
  async write(body, id, offset) {
    const end = await super.write(body, id, offset);
    await flush(join(directory, id), "datasync");
    return end;
  }
}

const Store = option === "--sync" ? SyncingFileStore : FileStore;
const tus = new Server({ path: "/files", datastore: new Store({ directory }) });
createServer((request, response) => tus.handle(request, response)).listen(Number(port), "127.0.0.1");
