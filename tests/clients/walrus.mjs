// Reads the Walrus simulator with Mysten's SDKs, and compares the results with ours.
//
// node walrus.mjs MODULES EXPECTED
//
// EXPECTED is the JSON file that tests/tests/clients/walrus_sdk.rs writes. The SDK's `getFiles` is not used, because it
// returns wrong last bytes for some quilt files.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { connect } from "./walrus-client.mjs";

const [modules, file] = process.argv.slice(2);
const expected = JSON.parse(readFileSync(file, "utf8"));
const { sui, walrus, blobIdFromInt, strayRequests } = await connect(modules, expected);

/** The value of `QUERY_END_REASON_LEDGER_TIP`. */
const LEDGER_TIP = 5;

const decode = (base64) => Buffer.from(base64, "base64");

async function checkCommitteeAndPrices() {
  const staking = await walrus.stakingState();
  const system = await walrus.systemState();
  assert.deepEqual([staking.epoch, staking.n_shards], [expected.epoch, expected.shards]);
  assert.deepEqual([system.committee.epoch, system.committee.n_shards], [expected.epoch, expected.shards]);
  assert.equal(system.committee.members.length, expected.storageNodes.length);
  assert.deepEqual(
    { storage: Number(system.storage_price_per_unit_size), write: Number(system.write_price_per_unit_size) },
    expected.prices,
  );
}

async function checkPurchase({ content, blobId, objectId, epochs, permanent, encodedLength, cost }) {
  const bytes = decode(content);
  assert.equal((await walrus.computeBlobMetadata({ bytes })).blobId, blobId);
  assert.equal(Number((await walrus.storageCost(bytes.length, epochs)).totalCost), cost);

  const { metadata } = await walrus.getBlobMetadata({ blobId });
  assert.equal(Number(metadata.V1.unencoded_length), bytes.length);
  const endEpoch = expected.epoch + epochs;
  const status = await walrus.getVerifiedBlobStatus({ blobId });
  assert.deepEqual(
    [status.type, status.initialCertifiedEpoch, status.endEpoch],
    permanent ? ["permanent", expected.epoch, endEpoch] : ["deletable", expected.epoch, undefined],
  );

  const object = await walrus.getBlobObject(objectId);
  assert.deepEqual(
    [object.id, blobIdFromInt(object.blob_id), Number(object.size), object.certified_epoch, object.deletable],
    [objectId, blobId, bytes.length, expected.epoch, !permanent],
  );
  const { storage } = object;
  assert.deepEqual(
    [storage.start_epoch, storage.end_epoch, Number(storage.storage_size)],
    [expected.epoch, endEpoch, encodedLength],
  );
}

async function checkOwnedObjects() {
  const { objects } = await sui.listOwnedObjects({ owner: expected.mainWallet, type: await walrus.getBlobType() });
  const ids = objects.map((object) => object.objectId);
  assert.deepEqual(ids, expected.purchases.map((purchase) => purchase.objectId).sort());
}

/** Checks an object that `sender` stored and transferred, and that its owner has not changed since. */
async function checkTransfer({ objectId, sender, owner, attributes, startCheckpoint }) {
  assert.deepEqual(await walrus.readBlobAttributes({ blobObjectId: objectId }), attributes);
  const ledger = sui.ledgerService;
  const { object } = await ledger.getObject({ objectId, readMask: { paths: ["previous_transaction"] } }).response;
  const digest = object.previousTransaction;
  const request = { digests: [digest], readMask: { paths: ["transaction.sender"] } };
  const { transactions } = await ledger.batchGetTransactions(request).response;
  assert.equal(transactions[0].result.transaction.transaction.sender, sender);

  const predicate = { oneofKind: "affectedAddress", affectedAddress: { address: owner } };
  const { responses } = ledger.listTransactions({
    readMask: { paths: ["digest", "effects.changed_objects"] },
    startCheckpoint: BigInt(startCheckpoint),
    filter: { terms: [{ literals: [{ negated: false, predicate }] }] },
  });
  const [item, last, ...rest] = await Array.fromAsync(responses);
  const [changed] = item.transaction.effects.changedObjects;
  assert.deepEqual(
    [item.transaction.digest, changed.objectId, changed.inputOwner.address, changed.outputOwner.address],
    [digest, objectId, sender, owner],
  );
  assert.equal(changed.objectType, await walrus.getBlobType());
  assert.deepEqual([last.end.reason, typeof last.watermark.checkpoint, rest], [LEDGER_TIP, "bigint", []]);
}

async function checkRead({ blobId, content }) {
  assert.ok(decode(content).equals(await walrus.readBlob({ blobId })), "the SDK decodes other bytes");
}

async function checkQuilt({ files, content }) {
  const blobs = files.map((file) => ({ ...file, contents: decode(file.contents) }));
  const { quilt } = await walrus.encodeQuilt({ blobs });
  assert.ok(decode(content).equals(quilt), "the SDK builds another quilt");
}

async function checkBalance({ owner, coinType, spendable, unspendable }) {
  const { balance } = await sui.getBalance({ owner, coinType });
  assert.deepEqual(
    [balance.coinBalance, balance.addressBalance, balance.balance].map(Number),
    [spendable, unspendable, spendable + unspendable],
    `${coinType} of ${owner}`,
  );
}

await checkCommitteeAndPrices();
for (const purchase of expected.purchases) await checkPurchase(purchase);
await checkOwnedObjects();
await checkTransfer(expected.transfer);
await checkRead(expected.purchases[0]);
await checkQuilt(expected.quilt);
for (const balance of expected.balances) await checkBalance(balance);
assert.deepEqual(strayRequests, []);
console.log("agreed");
