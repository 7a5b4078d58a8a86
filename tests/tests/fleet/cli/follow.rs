//! Vaults that follow a wallet.

use std::{collections::BTreeSet, time::Duration};

use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use wcdn_dev::standin::{
    full_node::{self, FullNodeFaults},
    funds::{MAIN_WALLET_ADDRESS, WALLET_ADDRESS},
};
use wcdn_proto::{BlobId, ObjectId};
use wcdn_tests::{Fleet, bytes, eventually, timed};
use wcdn_walrus::quilt::Tags;

use crate::{
    support::account::{Account, text},
    uploads::{fleet, id_of},
};

const OWNER: ObjectId = ObjectId::from_bytes([0xa1; 32]);
const STRANGER: ObjectId = ObjectId::from_bytes([0xb0; 32]);

async fn start() -> (Fleet, Account) {
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        // The second node is the archive.
        topology.full_nodes = 2;
    })
    .await;
    uploader.has_vault(json!({"name": "v"})).await;
    let user = Account::new(&fleet, &uploader.key);
    (fleet, user)
}

async fn wait_for_files(user: &Account, blobs: &[BlobId]) {
    let expected = BTreeSet::from_iter(blobs.iter().map(ToString::to_string));
    eventually("the vault has the files of these blobs", async || {
        let list = user.get("/files?vault=v").await;
        let names = list["items"].as_array().unwrap().iter().map(|file| text(&file["name"]));
        BTreeSet::from_iter(names) == expected
    })
    .await;
}

async fn wait_for_status(user: &Account, status: &str) -> Value {
    let follow = async || user.get("/vaults/v/follow").await;
    eventually(status, async || follow().await["status"] == status).await;
    follow().await
}

#[tokio::test]
async fn a_vault_gets_the_blobs_of_trusted_senders_and_loses_those_that_leave() {
    let (fleet, user) = start().await;
    let simulator = fleet.cluster.standin().unwrap();
    let wallets = &simulator.wallets;
    let store = async |owner, seed| wallets.store(owner, bytes(seed, 1_001), 5).await.unwrap();
    let kept = store(OWNER, 1).await;
    let sold = store(OWNER, 2).await;
    let deleted = store(OWNER, 3).await;
    let edited = store(OWNER, 4).await;
    let unsolicited = store(STRANGER, 5).await;
    wallets.transfer(unsolicited.object, OWNER).unwrap();
    let registered = wallets.register(OWNER, bytes(6, 1_001), 5).await.unwrap();
    let url = format!("{}/v1/blobs?epochs=5&send_object_to={OWNER}", fleet.publisher());
    let sent = fleet.client.request(Method::PUT, &url).body(bytes(7, 1_001)).send().await;
    assert!(sent.status.is_success(), "{sent:?}");
    // Only the archive has the senders of these blobs.
    let pruned_before = simulator.chain.snapshot().checkpoint + 1;
    simulator.full_node.set_faults(FullNodeFaults { pruned_before, ..FullNodeFaults::default() });
    simulator.chain.skip_checkpoints();

    user.assert_fails("vaults follow v 0xa1", "64 hexadecimal digits").await;
    user.assert_fails("vaults follow new 0xa1 --access public", "64 hexadecimal digits").await;
    user.assert_fails(&format!("vaults follow new {OWNER}"), "\"new\"").await;
    user.assert_fails(&format!("vaults follow v {OWNER} --access key"), "mode is public").await;
    user.run(&format!("vaults follow v {OWNER} --access public")).await;
    assert_eq!(user.get("/vaults/v").await["resizeImages"], false);
    let follow = wait_for_status(&user, "following").await;
    assert_eq!([&follow["addedBlobs"], &follow["skippedBlobs"]], [4, 3], "{follow}");
    assert!(simulator.full_nodes[1].calls(full_node::Method::BatchGetTransactions) > 0);
    wait_for_files(&user, &[kept.blob, sold.blob, deleted.blob, edited.blob]).await;
    assert!(user.run("vaults follow v").await.contains(&format!("--trust {WALLET_ADDRESS}")));
    let skipped = user.run_json("vaults follow v --skipped").await;
    let reasons = skipped["blobs"].as_array().unwrap().iter().map(|blob| text(&blob["reason"]));
    assert_eq!(Vec::from_iter(BTreeSet::from_iter(reasons)), ["uncertified", "untrusted_sender"]);

    let scans = simulator.full_node.calls(full_node::Method::ListOwnedObjects);
    let upload = user.rest.upload_to("v", &edited.blob.to_string(), &bytes(8, 100)).await;
    let attributes = Tags::from([("Content-Type".to_owned(), "text/css".to_owned())]);
    wallets.set_attributes(kept.object, attributes).unwrap();
    for object in [kept.object, unsolicited.object] {
        wallets.extend(object, 3).unwrap();
    }
    for object in [sold.object, edited.object] {
        wallets.transfer(object, STRANGER).unwrap();
    }
    wallets.delete(deleted.object).unwrap();
    let minted = wallets.certify(registered).await.unwrap();
    wait_for_files(&user, &[kept.blob, edited.blob, minted.blob]).await;
    assert_eq!(simulator.full_node.calls(full_node::Method::ListOwnedObjects), scans);
    let file = user.rest.file(&format!("v%2F{}", kept.blob)).await;
    assert_eq!(
        [&file["endEpoch"], &file["suiObject"]],
        [&json!(42), &json!(kept.object.to_string())]
    );
    assert!(text(&file["contentType"]).starts_with("text/css"), "{file}");
    let path = format!("/cdn/n/v/{}", minted.blob);
    eventually("the blob is served", async || fleet.get(&path).await.body == bytes(6, 1_001)).await;

    user.run(&format!("vaults follow v --trust {WALLET_ADDRESS}")).await;
    let published = id_of(fleet.encoding, &bytes(7, 1_001));
    wait_for_files(&user, &[kept.blob, edited.blob, minted.blob, published]).await;
    user.post("/vaults/v/follow", json!({"distrust": [WALLET_ADDRESS.to_string()]})).await;
    wait_for_files(&user, &[kept.blob, edited.blob, minted.blob]).await;

    // The publisher's wallet owns the upload that replaced `edited`.
    user.rest.sees(&upload, "certified", 0).await;
    user.run(&format!("vaults follow own {MAIN_WALLET_ADDRESS} --access public --trust anyone"))
        .await;
    eventually("the deployment's own blob is skipped", async || {
        user.run_json("vaults follow own --skipped").await["blobs"][0]["reason"] == "stored_here"
    })
    .await;
    assert_eq!(user.get("/vaults/own").await["files"], 0);
    user.run("vaults unfollow own").await;

    let outage = Some(StatusCode::SERVICE_UNAVAILABLE);
    simulator.full_node.set_faults(FullNodeFaults { status: outage, ..FullNodeFaults::default() });
    wait_for_status(&user, "failing").await;
    eventually("the job names the vault", async || {
        let jobs = fleet.operator().status().await.jobs;
        jobs.iter()
            .any(|job| job.name == "follow-wallets" && job.last_error.contains("vault \"v\""))
    })
    .await;
    user.run("vaults unfollow v").await;
    user.assert_fails("vaults follow v", "follows no address").await;
    wait_for_files(&user, &[kept.blob, edited.blob, minted.blob]).await;
}

#[tokio::test]
async fn timed_a_large_wallet_is_read_once_and_a_new_blob_is_served_within_a_minute() {
    const FIRST_PASS_LIMIT: Duration = Duration::from_secs(600);
    let (fleet, user) = start().await;
    let simulator = fleet.cluster.standin().unwrap();
    let blobs: usize = timed::size(1_001, 100_000);
    simulator.wallets.seed(OWNER, blobs, 30).unwrap();
    let started = Instant::now();
    user.post("/vaults/v/follow", json!({"address": OWNER.to_string()})).await;
    while user.get("/vaults/v/follow").await["status"] != "following" {
        assert!(started.elapsed() < 2 * FIRST_PASS_LIMIT, "the first pass does not end");
        sleep(Duration::from_secs(1)).await;
    }
    timed::assert_within(started.elapsed(), FIRST_PASS_LIMIT);
    assert_eq!(user.get("/vaults/v").await["files"], blobs);

    let scans = simulator.full_node.calls(full_node::Method::ListOwnedObjects);
    let minted = simulator.wallets.store(OWNER, bytes(1, 1_001), 5).await.unwrap();
    let started = Instant::now();
    let path = format!("/cdn/n/v/{}", minted.blob);
    eventually("the blob is served", async || fleet.get(&path).await.status.is_success()).await;
    timed::assert_within(started.elapsed(), Duration::from_secs(60));
    assert_eq!(simulator.full_node.calls(full_node::Method::ListOwnedObjects), scans);
}
