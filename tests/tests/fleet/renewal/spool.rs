//! Renewal and the control plane's spool.

use std::fs;

use http::StatusCode;
use serde_json::json;
use wcdn_config::Uploads;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{Fleet, bytes, eventually, uploader, uploader::plain_vault};

use crate::support::account::{Account, text};

/// The term of every vault, in epochs. A renewal starts in the last one.
const TERM: u32 = 4;

const SPOOL_BYTES: usize = 2 << 20;

async fn start(change: impl FnOnce(&mut Uploads)) -> (Fleet, Account) {
    let fleet = Box::pin(Fleet::single(|topology| {
        uploader::quick_retries(topology);
        topology.control.walrus.refresh_interval = Span::millis(200);
        change(&mut topology.control.uploads);
    }))
    .await;
    let operator = Account::new(&fleet, &fleet.cluster.control_plane().unwrap().key);
    for (name, batch, repack) in
        [("plain", false, false), ("quilts", true, false), ("repacked", true, true)]
    {
        let vault =
            json!({"name": name, "epochs": TERM, "renew": true, "batch": batch, "repack": repack});
        operator.post("/vaults", plain_vault(&vault)).await;
    }
    (fleet, operator)
}

fn skip_epochs(fleet: &Fleet, count: u32) {
    fleet.cluster.standin().unwrap().chain.change(|state| state.epoch += count);
}

fn set_wallet(fleet: &Fleet, frost: Option<u64>) {
    fleet.cluster.standin().unwrap().change_publisher_faults(|faults| faults.wallet_frost = frost);
}

/// Stores a file that the edge has cached, and returns its ID.
async fn store_cached(fleet: &Fleet, operator: &Account) -> String {
    let file = operator.store("plain", "cached.txt", "cached").await;
    let path = format!("/cdn/{}", text(&file["blobId"]));
    fleet.client.get_into_memory(&fleet.edge(0, &path)).await;
    text(&file["id"])
}

async fn end_epoch(operator: &Account, id: &str) -> u64 {
    operator.rest.sees(id, "certified", 0).await["endEpoch"].as_u64().unwrap()
}

fn limit_spool(uploads: &mut Uploads) {
    uploads.max_spool = ByteSize::new(SPOOL_BYTES as u64);
    uploads.max_file = uploads.max_spool;
    uploads.part_size = ByteSize::mib(1);
}

/// Occupies `length` bytes of the spool for the rest of the test.
async fn fill_spool(fleet: &Fleet, operator: &Account, length: usize) {
    // A file that is trashed before it is stored stays in the spool.
    operator.post("/vaults", plain_vault(&json!({"name": "filler", "batch": false}))).await;
    set_wallet(fleet, Some(0));
    let filler = bytes(5, length);
    eventually("the spool has space for the filler", async || {
        operator.rest.send_file("filler", "a", &filler).await.status == StatusCode::CREATED
    })
    .await;
    operator.run("files trash filler/a").await;
    // An attempt that is still running would store the filler once the wallet has funds.
    let metrics = format!("http://{}/metrics", fleet.cluster.control_plane().unwrap().admin);
    let sample = format!("wcdn_storing_trashed_bytes {length}\n");
    eventually("the filler is suspended", async || {
        String::from_utf8_lossy(&fleet.client.get(&metrics).await.body).contains(&sample)
    })
    .await;
    set_wallet(fleet, None);
}

#[tokio::test]
async fn an_upload_that_fills_the_spool_can_still_extend_its_quilt() {
    let (fleet, operator) = start(limit_spool).await;
    // The filler uses up its owner's share of the spool.
    let vault = json!({
        "name": "builds", "owner": "ci", "epochs": TERM, "renew": false, "batch": true, "repack": false,
    });
    operator.rest.has_tenant("ci").await;
    operator.post("/vaults", plain_vault(&vault)).await;
    let content = bytes(1, 100);
    let id = operator.rest.upload_to("builds", "a.bin", &content).await;
    let end = end_epoch(&operator, &id).await;
    fill_spool(&fleet, &operator, SPOOL_BYTES - content.len()).await;

    operator.run("vaults update builds --epochs 20").await;
    eventually("the spool has space for the upload", async || {
        operator.rest.send_file("builds", "a.bin", &content).await.status.is_success()
    })
    .await;
    eventually("the quilt is extended", async || end_epoch(&operator, &id).await > end).await;
}

#[tokio::test]
async fn files_are_renewed_and_recovered_while_uploads_fill_the_spool() {
    let (fleet, operator) = start(limit_spool).await;
    let cached = store_cached(&fleet, &operator).await;
    let mut files = vec![(cached.clone(), end_epoch(&operator, &cached).await)];
    for (seed, vault, size) in [
        (1, "plain", (1 << 20) + 100),
        (2, "quilts", 100),
        (3, "repacked", 100),
        (4, "repacked", 100),
    ] {
        let id = operator.rest.upload_to(vault, &format!("{seed}.bin"), &bytes(seed, size)).await;
        let end = end_epoch(&operator, &id).await;
        files.push((id, end));
    }

    fill_spool(&fleet, &operator, SPOOL_BYTES).await;

    skip_epochs(&fleet, TERM - 1);
    for (id, end) in &files {
        eventually("the file is renewed", async || end_epoch(&operator, id).await > *end).await;
    }
    skip_epochs(&fleet, 60);
    let expired_before = u64::from(TERM) * 2 + files[0].1;
    eventually("the file is recovered from the edge", async || {
        end_epoch(&operator, &cached).await > expired_before
    })
    .await;
    let rejected = operator.rest.send_file("filler", "b", b"b").await;
    assert_eq!(rejected.status, StatusCode::INSUFFICIENT_STORAGE);
}

/// Waits until the doctor's check with `symptom` and the file both name the failed write.
async fn wait_for_write_failure(operator: &Account, id: &str, symptom: &str) {
    const CAUSE: &str = "cannot write the data to its disk";
    eventually(&format!("the doctor explains {symptom:?}"), async || {
        let report = operator.post("/doctor", json!({})).await;
        report["checks"].as_array().unwrap().iter().any(|check| {
            let message = text(&check["message"]);
            message.contains(symptom)
                && message.contains(CAUSE)
                && text(&check["nextStep"]).contains("writable")
        })
    })
    .await;
    let file = operator.rest.file(id).await.to_string();
    assert!(file.contains(CAUSE), "{file}");
}

#[tokio::test]
async fn a_failed_write_is_named_on_the_file_and_by_the_doctor() {
    let volume = tempfile::tempdir().unwrap();
    let spool = volume.path().join("spool");
    let unmounted = volume.path().join("unmounted");
    let (fleet, operator) = start(|uploads| uploads.spool_dir = Some(spool.clone())).await;
    let id = store_cached(&fleet, &operator).await;

    fs::rename(&spool, &unmounted).unwrap();
    skip_epochs(&fleet, TERM - 1);
    wait_for_write_failure(&operator, &id, "may expire before renewal").await;
    skip_epochs(&fleet, 1);
    wait_for_write_failure(&operator, &id, "could not be stored again").await;

    fs::rename(&unmounted, &spool).unwrap();
    // A new epoch starts the next round at once.
    skip_epochs(&fleet, 1);
    operator.rest.sees(&id, "certified", 0).await;
}
