//! Renewal reads warm copies, so files that nobody has requested survive a lapse on Walrus.

use serde_json::{Value, json};
use wcdn_crypto::content::ciphertext_len;
use wcdn_node::config::Only;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{Fleet, eventually};

use super::{configure, expire, operator_of, recover};
use crate::support::account::{Account, text};

/// The storage term, in epochs.
const TERM: u32 = 4;

const REGION: &str = "asia-pacific";

/// Stores two files in a new private vault that only [`REGION`] keeps warm, and returns their IDs.
async fn store_warm_files(operator: &Account, vault: &str, batches: bool) -> Vec<String> {
    let storage = format!("--renew --epochs {TERM} --batch={batches} --batch-delay 1h");
    operator
        .run(&format!("vaults create {vault} --access private {storage} --keep-warm={REGION}"))
        .await;
    let mut files = Vec::new();
    for name in ["a.txt", "b.txt"] {
        files.push(operator.rest.upload_to(vault, name, &format!("{vault}/{name}").into()).await);
    }
    operator.run(&format!("vaults update {vault} --batch-delay 1s")).await;
    for id in &files {
        operator.rest.sees(id, "certified", 0).await;
    }
    eventually("the vault is warm", async || {
        let status = operator.get(&format!("/vaults/{vault}/keep-warm")).await;
        let progress = &status["progress"][0];
        progress["cold"] == json!([]) && progress["warmBytes"] != 0
    })
    .await;
    let shown = operator.run(&format!("vaults warm-status {vault}")).await;
    assert!(shown.contains(REGION) && shown.contains("100%"), "{shown}");
    files
}

/// Moves an expired file to a vault that is not warm, and checks that the region still holds its copy.
async fn move_expired_file(operator: &Account) {
    let warm_bytes =
        async || operator.get("/vaults/blobs/keep-warm").await["progress"][0]["warmBytes"].take();
    operator.run("vaults create temporary --access private --renew=false").await;
    operator.assert_fails("files move blobs/a.txt temporary/", "edges have its last copy").await;

    operator.run("vaults create cold --access private --renew").await;
    operator.run("files move blobs/a.txt cold/ --wait").await;
    eventually("the doctor reports the held copy", async || {
        operator.post("/doctor", json!({})).await.to_string().contains("files that expired in it")
    })
    .await;
    let both_files = 2 * ciphertext_len("blobs/a.txt".len() as u64);
    eventually("both copies are warm", async || warm_bytes().await == both_files).await;
}

fn end_epoch(file: &Value) -> u64 {
    file["endEpoch"].as_u64().unwrap()
}

#[tokio::test]
async fn warm_files_are_renewed_without_aggregators_and_after_a_lapse() {
    let disks = tempfile::tempdir().unwrap();
    let fleet = Fleet::with(|topology| {
        configure(topology);
        topology.edge.content.only = Some(Only::Pinned);
        topology.edge.cache.disk.path = disks.path().to_owned();
        topology.edge.cache.disk.size = ByteSize::mib(64);
        topology.edge.cache.disk.timeout = Span::secs(30);
    })
    .await;
    let operator = operator_of(&fleet);
    let mut ids = Box::pin(store_warm_files(&operator, "blobs", false)).await;
    ids.extend(Box::pin(store_warm_files(&operator, "quilts", true)).await);
    let mut files = Vec::new();
    for id in &ids {
        files.push(operator.rest.file(id).await);
    }

    fleet.fault_all(json!({"status": 503})).await;
    fleet.cluster.standin().unwrap().chain.change(|state| state.epoch += TERM - 1);
    for file in &files {
        eventually("the file is renewed", async || {
            end_epoch(&operator.rest.file(&text(&file["id"])).await) > end_epoch(file)
        })
        .await;
    }

    expire(&fleet, &operator, &ids).await;
    Box::pin(move_expired_file(&operator)).await;
    recover(&fleet, &operator, &ids).await;
    for (id, before) in ids.iter().zip(&files) {
        // A new ID would mean that the files were salvaged one by one.
        assert_eq!(operator.rest.file(id).await["blobId"], before["blobId"]);
    }
}
