// Encodes files as one quilt with Mysten's SDK, and prints the quilt and its blob ID as JSON.
//
// node walrus-encode.mjs MODULES INPUT
//
// INPUT is the JSON file that tests/tests/clients/followed_vault.rs writes.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { connect } from "./walrus-client.mjs";

const [modules, file] = process.argv.slice(2);
const input = JSON.parse(readFileSync(file, "utf8"));
const { walrus, strayRequests } = await connect(modules, input);

const blobs = input.files.map((file) => ({ ...file, contents: Buffer.from(file.contents, "base64") }));
const { quilt } = await walrus.encodeQuilt({ blobs });
const { blobId } = await walrus.computeBlobMetadata({ bytes: quilt });
assert.deepEqual(strayRequests, []);
console.log(JSON.stringify({ blobId, content: Buffer.from(quilt).toString("base64") }));
