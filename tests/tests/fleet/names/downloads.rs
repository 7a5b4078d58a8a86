//! Downloads that outlive their version, and S3 range reads.

use std::fs;

use http::Method;
use http_body_util::BodyExt as _;
use serde_json::json;
use wcdn_tests::{bytes, eventually, region, sites};

use crate::support::{
    account::success,
    network::{Database, Network},
};

#[tokio::test]
async fn paused_download_finishes_with_its_own_version_after_an_overwrite() {
    overwrite_during_downloads(false).await;
}

#[tokio::test]
async fn encrypted_downloads_through_a_peer_finish_after_an_overwrite() {
    overwrite_during_downloads(true).await;
}

async fn overwrite_during_downloads(is_encrypted_and_peered: bool) {
    let spool = tempfile::tempdir().unwrap();
    let network = Network::start(Database::Sqlite, |topology| {
        topology.control.uploads.spool_dir = Some(spool.path().into());
        if is_encrypted_and_peered {
            region::reading_through_each_other(topology);
            topology.regions = 1;
        }
    })
    .await;
    if is_encrypted_and_peered {
        region::know_each_other(&network.fleet).await;
    }
    let ann = network.tenant("ann").await;
    let vault = json!({
        "name": "films",
        "access": "public",
        "batch": true,
        "batchDelay": 3_600,
        "serverSideEncryption": is_encrypted_and_peered,
    });
    ann.rest.has_vault(vault).await;
    // More than the edge reads ahead and the sockets buffer.
    let content = bytes(1, 15 << 20);
    success(ann.s3(Method::PUT, "/films/a", content.clone()).await);
    // Of two edges, at least one does not own the file.
    let mut responses = Vec::new();
    for edge in 0..=usize::from(is_encrypted_and_peered) {
        let request = sites::request(&network.fleet, edge, "cdn.test", "/cdn/n/films/a");
        responses.push(request.response().await.unwrap());
    }

    // This version has no reader, so its removal shows that the first one's grace period is over too.
    success(ann.s3(Method::PUT, "/films/a", bytes(2, 12_345)).await);
    success(ann.s3(Method::PUT, "/films/a", "latest").await);
    eventually("the unread version has left the spool", async || {
        let mut entries = fs::read_dir(&spool).unwrap().map(Result::unwrap);
        // Encryption adds a few bytes.
        !entries.any(|entry| entry.metadata().is_ok_and(|it| (12_345..20_000).contains(&it.len())))
    })
    .await;

    let url = "http://cdn.test/cdn/n/films/a";
    eventually("the name is updated", async || network.visit(url).await.body == "latest").await;
    for response in responses {
        assert!(response.into_body().collect().await.unwrap().to_bytes() == content);
    }
    assert_eq!(network.purchases().await.0, 0);
}

#[tokio::test]
async fn s3_range_of_a_batched_object_transfers_only_that_range() {
    let network = Network::start(Database::Sqlite, |topology| topology.max_body = usize::MAX).await;
    let fleet = &network.fleet;
    let ann = network.tenant("ann").await;
    ann.rest.has_vault(json!({"name": "tables", "batch": true, "batchDelay": 1})).await;
    let content = bytes(1, 3 << 19);
    let id = ann.rest.upload_to("tables", "a", &content).await;
    let file = ann.rest.sees(&id, "certified", 1).await;
    let by_id = format!("/v1/blobs/by-quilt-patch-id/{}", file["blobId"].as_str().unwrap());
    eventually("the edge has verified the file", async || {
        fleet.client.get(&fleet.edge(0, &by_id)).await.header("cache-control").contains("immutable")
    })
    .await;

    let url = ann.presign(&Method::GET, "/tables/a").await;
    let before = fleet.metric("wcdn_response_bytes_total", "").await;
    for _ in 0..5 {
        let reply = fleet.client.range(&url, "bytes=-100").await;
        assert_eq!(reply.body, content[content.len() - 100..]);
    }
    // The last whole response above may be counted late.
    let sent = fleet.metric("wcdn_response_bytes_total", "").await - before;
    assert!(sent < 2.0 * content.len() as f64, "the edge sent {sent} bytes");
}
