//! What is uploaded is on Walrus and in every region a moment later, whatever the weather at publishers, and paid for
//! once.

#[path = "uploads/batches.rs"]
mod batches;
#[path = "uploads/disabled.rs"]
mod disabled;
#[path = "uploads/lost.rs"]
mod lost;
#[path = "uploads/payments.rs"]
pub(crate) mod payments;
#[path = "uploads/pending.rs"]
mod pending;
#[path = "uploads/stalled_transfers.rs"]
mod stalled_transfers;
#[path = "uploads/wait.rs"]
mod wait;

use bytes::Bytes;
use futures_util::future::join_all;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_dev::{ProcessCluster, Topology};
use wcdn_proto::{BlobId, Span};
pub(crate) use wcdn_tests::uploader::{Uploader, fault, fleet};
use wcdn_tests::{bytes, client::Client, eventually, uploader::quick_retries};
use wcdn_walrus::{Encoding, blob_id};

use crate::{
    apart::{again, kill},
    uploads::payments::{PRICE, paid_frost},
};

pub(crate) fn id_of(encoding: Encoding, content: &Bytes) -> BlobId {
    blob_id(encoding, std::slice::from_ref(content)).unwrap()
}

/// How often a publisher paid for a blob.
pub(crate) async fn purchases(publisher: &str, id: &BlobId) -> u64 {
    let stats = Client::default().get(&format!("{publisher}/_stats")).await.json();
    stats["purchases"][id.to_string()].as_u64().unwrap_or(0)
}

#[tokio::test]
async fn a_file_is_in_every_region_a_moment_after_it_was_uploaded() {
    let (fleet, uploader) = fleet(|topology| topology.control.storing.preload = true).await;
    uploader.has_vault(json!({"name": "photos"})).await;
    let content = bytes(1, 70_000);
    let id = id_of(fleet.encoding, &content);
    let url = |edge| fleet.edge(edge, &format!("/cdn/{id}"));
    for edge in 0..3 {
        assert_eq!(fleet.client.get(&url(edge)).await.status, StatusCode::NOT_FOUND, "too early");
    }
    let file = uploader.upload("2026/cat.bin", &content).await;
    assert_eq!(uploader.file(&file).await["blobId"], id.to_string(), "it is known at once");
    let file = uploader.sees(&file, "certified", 3).await;
    assert_eq!((&file["publisher"], &file["problem"]), (&json!("publisher-1"), &Value::Null));
    assert!(file["costFrost"].as_u64().unwrap() > 0 && file["endsAt"].is_string(), "{file}");
    fleet.fault_all(json!({"refuse": true})).await;
    for edge in 0..3 {
        let reply = fleet.client.get(&url(edge)).await;
        assert_eq!((reply.status, reply.header("x-cache")), (StatusCode::OK, "HIT"));
        assert_eq!(reply.body, content);
        // The control plane had computed the id, and told of the digest.
        let spared = fleet.metric_of(edge, "wcdn_checks_spared_total", "by=\"region\"").await;
        assert_eq!(spared, 1.0);
    }
    for url in file["urls"].as_object().unwrap().values() {
        assert_eq!(fleet.client.get(url.as_str().unwrap()).await.status, StatusCode::OK);
    }
    assert_eq!(purchases(&fleet.publisher(), &id).await, 1);
}

#[tokio::test]
async fn small_files_share_a_quilt_and_keep_their_content_types() {
    // The batch stays open until the test shortens the vault's delay.
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.quilt_delay = Span::secs(3_600);
    })
    .await;
    uploader.has_vault(json!({"name": "photos", "batch": true})).await;
    let contents = ["one", "two of them", ""].map(Bytes::from);
    let mut files = Vec::new();
    for (n, content) in contents.iter().enumerate() {
        files.push(uploader.upload(&format!("{n}"), content).await);
    }
    let patch = json!({"batchDelay": 1}).to_string();
    let updated = uploader.ask(Method::PATCH, "/vaults/photos", "application/json", patch).await;
    assert_eq!(updated.status, StatusCode::OK, "{updated:?}");
    let mut quilts = Vec::new();
    for (file, content) in files.iter().zip(&contents) {
        let file = uploader.sees(file, "certified", 1).await;
        let id = file["blobId"].as_str().unwrap();
        let reply = fleet.client.get(&fleet.edge(0, &format!("/cdn/{id}"))).await;
        assert_eq!((reply.status, &reply.body), (StatusCode::OK, content));
        let kind = |text: &str| text.split(';').next().unwrap().to_owned();
        let known = file["contentType"].as_str().unwrap();
        assert_eq!(kind(reply.header("content-type")), kind(known));
        quilts.push(id.get(..42).unwrap().to_owned());
    }
    assert_eq!(quilts[0], quilts[1]);
    quilts.dedup();
    assert_eq!(quilts.len(), 2, "only the empty file is not in the quilt: {quilts:?}");
}

#[tokio::test]
async fn a_document_from_an_upload_url_has_its_type_on_every_edge() {
    const WORD: &str = "application/vnd.openxmlformats-officedocument.wordprocessingml.document";
    const EXCEL: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
    let (fleet, uploader) = fleet(|_| {}).await;
    uploader.has_vault(json!({"name": "photos"})).await;
    // An archive whose first bytes name no application. Only its directory does.
    let mut directory = Vec::new();
    for name in ["[Content_Types].xml", "word/document.xml"] {
        let length = u16::try_from(name.len()).unwrap().to_le_bytes();
        directory.extend(
            [b"PK\x01\x02".as_slice(), &[0; 24], &length, &[0; 16], name.as_bytes()].concat(),
        );
    }
    let size = u32::try_from(directory.len()).unwrap().to_le_bytes();
    let end = [b"PK\x05\x06".as_slice(), &[0; 8], &size, &[0; 6]].concat();
    let document = [b"PK\x03\x04".to_vec(), vec![0; 300_000], directory, end].concat();

    let types = ["image/*", EXCEL, WORD];
    let settings = json!({"vault": "photos", "name": "3f2a", "maxBytes": 1 << 20, "types": types});
    let url = uploader
        .ask(Method::POST, "/upload-urls", "application/json", settings.to_string())
        .await
        .json();
    let path = url["path"].as_str().unwrap().strip_prefix("/api/v1").unwrap();
    let sent = uploader.ask(Method::PUT, path, EXCEL, document).await;
    assert_eq!(sent.status, StatusCode::CREATED, "{sent:?}");
    assert_eq!(sent.json()["file"]["contentType"], WORD);

    uploader.sees("photos%2F3f2a", "certified", 3).await;
    for edge in 0..3 {
        let reply = fleet.client.get(&fleet.edge(edge, "/cdn/n/photos/3f2a")).await;
        assert_eq!((reply.status, reply.header("content-type")), (StatusCode::OK, WORD));
    }
}

#[tokio::test]
async fn whatever_a_publisher_does_a_file_is_stored_in_the_end_and_paid_for_once() {
    let (fleet, uploader) = fleet(|it| {
        it.regions = 1;
        it.control.storing.timeout = Span::secs(2);
    })
    .await;
    let publisher = fleet.publisher();
    uploader.has_vault(json!({"name": "photos"})).await;
    for (seed, (faults, why)) in (0..).zip([
        (json!({"status": 429}), "is overloaded"),
        (json!({"status": 400}), "rejected the upload"),
        (json!({"max_body": 4_999}), "rejected the file as too large"),
        (json!({"wallet_frost": 7}), "its wallet may be empty"),
        (json!({"fail_after_payment": true}), "its wallet may be empty"),
        (json!({"unconfirmed": true}), "did not get enough confirmations"),
        (json!({"silent": true}), "did not respond within 2 s"),
        (json!({"other_blob": true}), "but the uploaded data has blob ID"),
        (json!({"error_in_success": true}), "failed to certify"),
        (json!({"refuse": true}), "dropped the connection"),
    ]) {
        fault(&publisher, faults.clone()).await;
        let content = bytes(seed, 5_000);
        let file = uploader.upload(&format!("{seed}"), &content).await;
        uploader.is_told(&file, why).await;
        fault(&publisher, json!({})).await;
        let file = uploader.sees(&file, "certified", 1).await;
        assert_eq!(file["problem"], Value::Null, "{faults}");
        let id = id_of(fleet.encoding, &content);
        assert_eq!(purchases(&publisher, &id).await, 1, "{faults}");
    }
}

#[tokio::test]
async fn longer_storage_term_extends_the_blob_and_keeps_its_id() {
    let (_fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.quilt_delay = Span::millis(50);
        // Which epoch it is, it knows all the same.
        topology.control.walrus.proofs = false;
    })
    .await;
    uploader.has_vault(json!({"name": "drafts", "epochs": 1, "batch": true})).await;
    let content = bytes(1, 5_000);
    let first = uploader.upload_to("drafts", "a", &content).await;
    let first = uploader.sees(&first, "certified", 1).await;
    assert!(first["endEpoch"] == 35 && first["endsAt"].is_string(), "{first}");
    // In the same vault: another one would get its own quilt.
    let longer =
        uploader.ask(Method::PATCH, "/vaults/drafts", "application/json", r#"{"epochs": 9}"#);
    assert_eq!(longer.await.status, StatusCode::OK);
    let second = uploader.upload_to("drafts", "b", &content).await;
    eventually("its quilt is stored for longer", async || {
        uploader.file(&second).await["endEpoch"] == 43
    })
    .await;
    assert_eq!(uploader.file(&second).await["blobId"], first["blobId"]);
}

#[tokio::test]
async fn file_rejected_by_all_publishers_fails_and_is_retried_on_reupload() {
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.give_up_after = Span::secs(1);
    })
    .await;
    uploader.has_vault(json!({"name": "photos"})).await;
    fault(&fleet.publisher(), json!({"max_body": 4_999})).await;
    let content = bytes(1, 5_000);
    let file = uploader.upload("large", &content).await;
    let failed = uploader.sees(&file, "failed", 0).await;
    let problem = failed["problem"].as_str().unwrap();
    assert!(problem.starts_with("publisher-1 rejected the file as too large; raise"), "{problem}");
    fault(&fleet.publisher(), json!({})).await;
    uploader.upload("again", &content).await;
    let stored = uploader.sees(&file, "certified", 1).await;
    assert_eq!(stored["nextTryAt"], Value::Null);
    let by_blob = format!("/files?blobId={}", id_of(fleet.encoding, &content));
    let found = uploader.ask(Method::GET, &by_blob, "text/plain", "").await.json();
    let names: Vec<&Value> =
        found["items"].as_array().unwrap().iter().map(|it| &it["name"]).collect();
    assert_eq!(names, ["again", "large"]);
}

#[tokio::test]
async fn daily_spending_stays_within_the_budget() {
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.epochs = 1;
        topology.control.storing.max_frost_per_day = 2 * PRICE;
    })
    .await;
    uploader.has_vault(json!({"name": "photos"})).await;
    let first = uploader.upload("first", &bytes(1, 5_000)).await;
    uploader.sees(&first, "certified", 1).await;
    // These are published concurrently, so any one of them may get the rest of the budget.
    let upload = async |seed| uploader.upload(&format!("{seed}"), &bytes(seed, 5_000)).await;
    let others = join_all([2, 3, 4].map(upload)).await;
    eventually("one file is stored, and two wait for the budget", async || {
        let files = join_all(others.iter().map(|id| uploader.file(id))).await;
        let stored = files.iter().filter(|file| file["status"] == "certified");
        let problems = files.iter().filter_map(|file| file["problem"].as_str());
        let waiting = problems.filter(|problem| problem.contains("storing.max_frost_per_day"));
        (stored.count(), waiting.count()) == (1, 2)
    })
    .await;
    assert_eq!(paid_frost(&fleet.publisher()).await, 2 * PRICE);
}

#[tokio::test]
async fn blobs_are_renewed_once_before_expiry_and_within_the_budget() {
    let (mut fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.at_once = 1;
        // An epoch costs `PRICE` for the small file, and ten times as much for the large one. The budget pays for both, and for
        // the small one's renewal. The large one's renewal, for two epochs, exceeds the whole budget.
        topology.control.storing.max_frost_per_day = 13 * PRICE;
    })
    .await;
    // The files are in their last epoch from the start, so renewal stays off until both are stored.
    uploader.has_vault(json!({"name": "photos", "epochs": 1, "renew": false})).await;
    let large = bytes(1, 2_000_000);
    let large_id = id_of(fleet.encoding, &large);
    // They are looked at by their ids: once the small one is stored again, the large one was refused.
    let is_behind = |small: &Bytes| id_of(fleet.encoding, small) > large_id;
    let small = (2..).map(|seed| bytes(seed, 5_000)).find(is_behind).unwrap();
    let mut files = Vec::new();
    for (name, content) in [("small", &small), ("large", &large)] {
        let file = uploader.upload(name, content).await;
        assert_eq!(uploader.sees(&file, "certified", 1).await["endEpoch"], 35);
        files.push(file);
    }
    let renew = json!({"renew": true}).to_string();
    let updated = uploader.ask(Method::PATCH, "/vaults/photos", "application/json", renew).await;
    assert_eq!(updated.status, StatusCode::OK, "{updated:?}");
    // A restart begins the next round of renewals.
    fleet.stop_control_plane().await;
    fleet.start_control_plane().await;
    let uploader = Uploader::of(&fleet);
    eventually("the small one is stored for longer", async || {
        uploader.file(&files[0]).await["endEpoch"] == 36
    })
    .await;
    assert_eq!(uploader.file(&files[1]).await["endEpoch"], 35);
    let publisher = fleet.publisher();
    assert_eq!(purchases(&publisher, &id_of(fleet.encoding, &small)).await, 2);
    assert_eq!(purchases(&publisher, &large_id).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn publishing_resumes_after_a_control_plane_kill_without_paying_twice() {
    let data = tempfile::tempdir().unwrap();
    let mut topology = Topology::for_tests();
    quick_retries(&mut topology);
    topology.regions = 1;
    topology.control.storing.timeout = Span::secs(60);
    topology.data = Some(data.path().to_owned());
    let apart = ProcessCluster::start(&topology).await.unwrap();
    let publisher = &apart.infrastructure().standin().unwrap().publisher_url;
    let publisher = publisher.to_string().trim_end_matches('/').to_owned();
    let control_plane = apart.control_plane();
    let uploader = Uploader {
        client: Client::default(),
        api: format!("http://{}/api/v1", control_plane.http),
        key: control_plane.key.clone(),
    };
    uploader.has_vault(json!({"name": "photos"})).await;
    fault(&publisher, json!({"store_ms": 3_600_000})).await;
    let content = bytes(1, 5_000);
    let id = id_of(topology.encoding, &content);
    let file = uploader.upload("a", &content).await;
    eventually("it is paid for", async || purchases(&publisher, &id).await == 1).await;
    // A second file is certified, and its response never arrives.
    fault(&publisher, json!({"silent": true})).await;
    let unanswered = bytes(2, 5_000);
    let second = uploader.upload("b", &unanswered).await;
    let second_id = id_of(topology.encoding, &unanswered);
    eventually("it is paid for", async || purchases(&publisher, &second_id).await == 1).await;
    kill(&control_plane.run).await;
    fault(&publisher, json!({})).await;
    let _again = again(&control_plane.run, &format!("http://{}", control_plane.admin)).await;
    for (file, id) in [(file, id), (second, second_id)] {
        let file = uploader.sees(&file, "certified", 1).await;
        assert_eq!(purchases(&publisher, &id).await, 1);
        let paid = json!(paid_frost(&publisher).await / 2);
        assert_eq!((&file["costFrost"], &file["estimatedCostFrost"]), (&paid, &paid));
    }
    apart.stop().await;
}
