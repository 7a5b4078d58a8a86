//! Chosen regions, allowances and status, and the ways in which a warm file differs from a pinned one.

use std::path::Path;

use serde_json::json;
use wcdn_node::config::Only;
use wcdn_proto::{BlobId, ByteSize};
use wcdn_tests::{Fleet, bytes, eventually, uploader};

use super::support::{disable_disk, enable_disk, wait_for_cold_reasons, wait_until_warm};
use crate::support::account::{Account, text};

const FILE_BYTES: usize = 100_000;

/// Starts regions of one edge each. Returns the operator, who has created the vault "library", warm in the first region.
async fn start(regions: usize, disks: &Path) -> (Fleet, Account) {
    let fleet = Box::pin(Fleet::with(|topology| {
        uploader::quick_retries(topology);
        enable_disk(&mut topology.edge, disks);
        topology.regions = regions;
        topology.edge.fetch.hedge = 0.0;
        // One file fits, and two do not.
        topology.control.keep_warm.default_allowance = ByteSize::new(150_000);
    }))
    .await;
    let operator = Account::new(&fleet, &fleet.cluster.control_plane().unwrap().key);
    operator.rest.has_tenant("shop").await;
    operator
        .run("vaults create library --owner shop --batch=false --keep-warm=us-west --access public")
        .await;
    (fleet, operator)
}

/// Stores the file `SEED.bin` on Walrus.
async fn store(operator: &Account, seed: u64) -> BlobId {
    let name = format!("{seed}.bin");
    let file = operator.rest.upload_to("library", &name, &bytes(seed, FILE_BYTES)).await;
    text(&operator.rest.sees(&file, "certified", 0).await["blobId"]).parse().unwrap()
}

#[tokio::test]
async fn only_chosen_regions_fetch_files_and_only_within_the_allowance() {
    let disks = tempfile::tempdir().unwrap();
    let (mut fleet, operator) = start(2, disks.path()).await;
    let rest = &operator.rest;
    let admitted = store(&operator, 1).await;
    wait_until_warm(rest, "library", &["us-west"]).await;

    let excess = store(&operator, 2).await;
    let reasons = json!({"us-west": ["over_allowance"]});
    let status = wait_for_cold_reasons(rest, "library", reasons).await;
    let progress = &status["progress"][0];
    assert_eq!(progress["warmBytes"], FILE_BYTES, "{status}");
    assert!((0.45..0.55).contains(&progress["warmShare"].as_f64().unwrap()), "{status}");
    assert_eq!(fleet.fetches(&admitted).await, 1);
    assert_eq!(fleet.fetches(&excess).await, 0);

    operator.run("owners limit shop --warm-allowance 1MiB").await;
    let status = wait_until_warm(rest, "library", &["us-west"]).await;
    assert_eq!(status["allowanceBytes"], 1 << 20, "{status}");
    assert_eq!(status["usedBytes"], 2 * (FILE_BYTES + 1024), "{status}");
    assert_eq!(fleet.fetches(&excess).await, 1);
    assert_eq!(fleet.metric_of(1, "wcdn_disk_records", "").await, 0.0, "eu-west is not chosen");

    operator.run("vaults update library --keep-warm=eu-west,mars").await;
    let reasons = json!({"eu-west": [], "mars": ["unknown_region"]});
    wait_for_cold_reasons(rest, "library", reasons).await;
    let shown = operator.run("vaults show library").await;
    assert!(shown.contains("keep warm       eu-west, mars"), "{shown}");
    let shown = operator.run("vaults warm-status library").await;
    assert!(shown.contains("unknown_region"), "{shown}");
    assert_eq!(fleet.fetches(&admitted).await, 2);
    let report = operator.post("/doctor", json!({})).await;
    let checks = report["checks"].as_array().unwrap();
    let check = checks.iter().find(|it| it["name"] == "keep-warm").unwrap();
    assert_eq!(check["status"], "warn", "{check}");
    assert_eq!(check["subject"], "library", "{check}");
    assert!(text(&check["message"]).contains("unknown_region in mars"), "{check}");

    Box::pin(fleet.restart_edge(0, disable_disk)).await;
    operator.run("vaults update library --keep-warm").await;
    wait_for_cold_reasons(rest, "library", json!({"eu-west": [], "us-west": ["no_disk"]})).await;

    operator.run("vaults update library --keep-warm=false").await;
    wait_for_cold_reasons(rest, "library", json!({})).await;
    eventually("the allowance is released", async || {
        operator.get("/vaults/library/keep-warm").await["usedBytes"] == 0
    })
    .await;
}

#[tokio::test]
async fn a_warm_file_is_purged_without_force_and_gains_no_access() {
    let disks = tempfile::tempdir().unwrap();
    let (mut fleet, operator) = start(1, disks.path()).await;
    let rest = &operator.rest;
    let id = store(&operator, 1).await;
    wait_until_warm(rest, "library", &["us-west"]).await;

    operator.run(&format!("purge {id} --wait")).await;
    eventually("the purged file is fetched again", async || fleet.fetches(&id).await > 1).await;
    wait_until_warm(rest, "library", &["us-west"]).await;

    fleet.operator().block(&[id]).await;
    wait_for_cold_reasons(rest, "library", json!({"us-west": ["blocked"]})).await;
    assert_eq!(fleet.fetches(&id).await, 2, "a blocked file is not fetched");
    fleet.operator().unblock(&[id]).await;
    wait_until_warm(rest, "library", &["us-west"]).await;

    Box::pin(fleet.restart_edge(0, |config| config.content.only = Some(Only::Pinned))).await;
    wait_until_warm(rest, "library", &["us-west"]).await;
    for path in ["/cdn/n/library/1.bin", &format!("/cdn/{id}")] {
        let reply = fleet.get(path).await;
        assert_eq!(reply.status, 403, "{path}: {:?}", reply.headers);
        assert_eq!(reply.code(), "NOT_SERVED_HERE", "{path}");
    }
}
