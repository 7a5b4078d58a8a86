//! Purchases, renewal and warming of split files.

use http::Method;
use serde_json::json;
use wcdn_proto::Span;
use wcdn_tests::{bytes, control_plane::Seat, eventually, uploader::fault};

use super::support::{PART, PATH, assert_body, part_ids, start, store};
use crate::{
    keep_warm::support::{enable_disk, keep_warm_in},
    support::account::success,
    uploads::{payments::paid_frost, purchases},
};

#[tokio::test]
async fn each_part_is_bought_once_across_a_crash_and_once_more_for_a_renewal() {
    let (mut fleet, account) = start(|topology| {
        topology.control.walrus.refresh_interval = Span::millis(500);
        topology.control.storing.timeout = Span::secs(60);
    })
    .await;
    let seat = Seat::take_over(&mut fleet.cluster).await;
    let process = seat.start().await;
    let vault = json!({"name": "films", "access": "public", "epochs": 2, "renew": true});
    account.rest.has_vault(vault).await;
    let publisher = fleet.publisher();
    let url = format!("{publisher}/v1/blobs?permanent=true&epochs=2");
    success(fleet.client.request(Method::PUT, &url).body(bytes(2, PART)).send().await);
    let price = paid_frost(&publisher).await;

    // The wallet pays for one of the two parts.
    fault(&publisher, json!({"wallet_frost": price + price / 2})).await;
    let content = bytes(1, 2 * PART);
    let id = account.rest.upload_to("films", "a.bin", &content).await;
    let rest = &account.rest;
    eventually("one part is certified", async || {
        let file = rest.file(&id).await;
        (0..2_usize).any(|index| file["parts"][index]["status"] == "certified")
    })
    .await;

    // The publisher pays for the other part, and the control plane is killed before the response.
    fault(&publisher, json!({"store_ms": 3_600_000})).await;
    eventually("both parts are paid for", async || paid_frost(&publisher).await == 3 * price).await;
    assert_ne!(rest.file(&id).await["status"], "certified");
    process.kill().await;
    fault(&publisher, json!({})).await;
    let _process = seat.start().await;
    rest.sees(&id, "certified", 1).await;
    assert_eq!(paid_frost(&publisher).await, 3 * price);
    let parts = part_ids(&fleet, &content);
    for part in &parts {
        assert_eq!(purchases(&publisher, part).await, 1);
    }

    fleet.cluster.standin().unwrap().chain.change(|state| state.epoch = 35);
    eventually("the file is renewed", async || rest.file(&id).await["endEpoch"] == 37).await;
    for part in &parts {
        assert_eq!(purchases(&publisher, part).await, 2);
    }
    assert_body(&fleet.get(PATH).await, &content);
}

#[tokio::test]
async fn a_warm_vault_serves_every_part_without_walrus_or_a_control_plane() {
    let disk = tempfile::tempdir().unwrap();
    let (mut fleet, account) = start(|topology| enable_disk(&mut topology.edge, disk.path())).await;
    account.rest.has_vault(json!({"name": "films", "access": "public"})).await;
    // An event cannot list this many parts, so they must come from the warm index.
    let content = bytes(1, 6 * PART + 1);
    store(&fleet, &account, &content).await;
    keep_warm_in(&account.rest, "films", "us-west").await;
    eventually("the vaults are loaded", async || {
        fleet.metric("wcdn_vaults_ready", "").await == 1.0
    })
    .await;

    fleet.stop_control_plane().await;
    fleet.fault_all(json!({"status": 503})).await;
    fleet.fault_storage_nodes(json!({"status": 503})).await;
    assert_body(&fleet.get(PATH).await, &content);
}
