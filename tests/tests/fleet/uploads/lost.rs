//! Pending files whose bytes are missing from the spool are looked for on Walrus.

use std::fs;

use http::Method;
use serde_json::json;
use wcdn_control_plane::commands;
use wcdn_postgres::Postgres;
use wcdn_proto::Span;
use wcdn_tests::{
    Fleet, bytes,
    uploader::{Uploader, fault, quick_retries},
};

async fn close_batch(uploader: &Uploader) {
    let patch = json!({"batchDelay": 1}).to_string();
    let reply = uploader.ask(Method::PATCH, "/vaults/photos", "application/json", patch).await;
    assert_eq!(reply.status, 200, "{reply:?}");
}

#[tokio::test]
async fn files_certified_after_the_backup_return_without_another_purchase() {
    restore_without_purchase(false).await;
}

#[tokio::test]
async fn a_paid_quilt_waits_for_its_lost_file_during_an_aggregator_outage() {
    restore_without_purchase(true).await;
}

/// Restores a backup whose pending files were certified later. With an outage, one batched file keeps its bytes.
async fn restore_without_purchase(has_outage: bool) {
    let data = tempfile::tempdir().unwrap();
    let mut fleet = Fleet::single(|topology| {
        quick_retries(topology);
        topology.data = Some(data.path().to_owned());
    })
    .await;
    let uploader = Uploader::of(&fleet);
    fault(&fleet.publisher(), json!({"status": 429})).await;
    uploader.has_vault(json!({"name": "single"})).await;
    uploader.has_vault(json!({"name": "photos", "batch": true, "batchDelay": 3_600})).await;
    let mut files = Vec::new();
    for (seed, vault) in (0..).zip(["single", "photos", "photos"]) {
        files.push(uploader.upload_to(vault, &format!("{seed}"), &bytes(seed, 5_000)).await);
    }
    close_batch(&uploader).await;
    // By now, the quilt is planned.
    uploader.is_told(&files[2], "is overloaded").await;
    let path = data.path().join("control-plane/control-plane.db");
    let store = wcdn_control_plane::config::Store { path, ..Default::default() };
    let copy = data.path().join("copy.db");
    commands::backup(&store, &copy).await.unwrap();
    fault(&fleet.publisher(), json!({})).await;
    let mut ids = Vec::new();
    for file in &files {
        ids.push(uploader.sees(file, "certified", 0).await["blobId"].clone());
    }
    let stats = format!("{}/_stats", fleet.publisher());
    let purchases = fleet.client.get(&stats).await.json()["purchases"].clone();

    fleet.stop_control_plane().await;
    commands::restore(&copy, &store).await.unwrap();
    let spool = store.path.with_extension("db.spool");
    if has_outage {
        let mut entries = fs::read_dir(spool).unwrap().map(|entry| entry.unwrap().path());
        let lost = entries.find(|path| fs::read(path).is_ok_and(|it| it == bytes(1, 5_000)));
        fs::remove_file(lost.unwrap()).unwrap();
        fleet.fault_all(json!({"status": 503})).await;
    } else {
        // As with a catalog, or the backup of an older version.
        fs::remove_dir_all(spool).unwrap();
    }
    fleet.start_control_plane().await;
    let uploader = Uploader::of(&fleet);
    if has_outage {
        uploader.is_told(&files[2], "another file of this batch").await;
        fleet.fault_all(json!({})).await;
    }
    for (file, id) in files.iter().zip(ids) {
        assert_eq!(uploader.sees(file, "certified", 0).await["blobId"], id);
    }
    assert_eq!(fleet.client.get(&stats).await.json()["purchases"], purchases);
}

#[tokio::test]
async fn an_aggregator_outage_fails_no_file_and_holds_a_batch_for_a_limited_time() {
    let mut postgres = Postgres::temporary().await.unwrap();
    postgres.listen(&[("fsync", "off")]).await.unwrap();
    let fleet = Fleet::single(|topology| {
        quick_retries(topology);
        // The batch is held for 3.6 seconds.
        topology.control.storing.retry_after = Span::millis(5);
        topology.control.store.url = Some(postgres.url("postgres").parse().unwrap());
    })
    .await;
    let uploader = Uploader::of(&fleet);
    uploader.has_vault(json!({"name": "photos", "batch": true, "batchDelay": 3_600})).await;
    let content = bytes(1, 5_000);
    fleet.store(content.clone()).await;
    fault(&fleet.publisher(), json!({"status": 429})).await;
    uploader.has_vault(json!({"name": "single"})).await;
    let stored = uploader.upload_to("single", "stored", &content).await;
    let absent = uploader.upload("absent", &bytes(2, 5_000)).await;
    let intact = uploader.upload("intact", &bytes(3, 6_000)).await;
    close_batch(&uploader).await;
    uploader.is_told(&absent, "is overloaded").await;

    fleet.fault_all(json!({"status": 503})).await;
    fleet.fault(0, json!({"corrupt": true})).await;
    let lose = "DELETE FROM spool WHERE name IN (SELECT spool FROM blobs WHERE length = 5000)";
    postgres.execute("postgres", lose).await.unwrap();
    for file in [&stored, &absent] {
        uploader.is_told(file, "waiting for aggregators").await;
    }
    fault(&fleet.publisher(), json!({})).await;
    uploader.sees(&intact, "certified", 0).await;

    fleet.fault_all(json!({})).await;
    uploader.is_told(&absent, "the uploaded data was lost").await;
    uploader.sees(&stored, "certified", 0).await;
}
