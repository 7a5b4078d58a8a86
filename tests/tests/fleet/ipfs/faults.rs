//! IPFS gateways that lie, are silent or have nothing, and two networks that stand in for each other.

use std::time::Duration;

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::Instant;
use wcdn_dev::Topology;
use wcdn_proto::{BlobId, Span};
use wcdn_tests::{
    Fleet, bytes,
    client::{Client, Reply},
    eventually, timed,
};

use super::single_edge;
use crate::{
    block::{begun, is_whole},
    uploads::{self, Uploader},
};

const WITHHELD: StatusCode = StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS;

/// More than one request for many blocks is made for.
const LARGE: usize = 3_000_000;

async fn requests(fleet: &Fleet, outcome: &str) -> f64 {
    fleet.metric("wcdn_ipfs_requests_total", &format!("outcome=\"{outcome}\"")).await
}

/// Adds files that nobody has asked for yet, and asks for them; each must come whole and right.
async fn all_served(fleet: &Fleet, seeds: std::ops::Range<u64>, length: usize, what: &str) {
    for seed in seeds {
        let body = bytes(seed, length);
        let cid = fleet.ipfs().add_file(&body);
        let reply = fleet.get(&format!("/ipfs/{cid}")).await;
        assert_eq!(reply.status, StatusCode::OK, "{what}: {reply:?}");
        assert!(reply.complete && reply.body == body, "{what}: {} bytes", reply.body.len());
    }
}

#[tokio::test]
async fn viewers_get_correct_bytes_with_corrupt_dead_and_slow_gateways() {
    let fleet = single_edge(|_| {}).await;
    fleet.fault_gateway(0, json!({"corrupt": true})).await;
    fleet.fault_gateway(1, json!({"refuse": true})).await;
    fleet.fault_gateway(2, json!({"latency_ms": 100})).await;
    all_served(&fleet, 0..30, 40_000, "small").await;
    all_served(&fleet, 100..103, LARGE, "large").await;
    let (lied, dead) = (requests(&fleet, "lied").await, requests(&fleet, "unreachable").await);
    assert!((1.0..=5.0).contains(&lied), "the liar was asked again and again: {lied}");
    assert!(dead <= 10.0, "so was the dead one: {dead}");
}

#[tokio::test]
async fn however_gateways_send_many_blocks_a_file_is_whole() {
    let fleet = single_edge(|topology| {
        topology.edge.fetch.idle_timeout = Span::secs(2);
    })
    .await;
    for (seed, faults) in (0..).zip([
        json!({"car_blocks": 1}),
        json!({"car_blocks": 4}),
        json!({"extra_blocks": 3}),
        json!({"extra_blocks": 100}),
        json!({"unordered": true}),
        json!({"truncate_at": 1_000_000}),
        json!({"stall_at": 1_000_000}),
        // The last one, since it is remembered.
        json!({"without_car": true}),
    ]) {
        fleet.fault_gateways(faults.clone()).await;
        all_served(&fleet, seed..seed + 1, LARGE, &faults.to_string()).await;
    }
}

#[tokio::test]
async fn a_block_that_only_one_gateway_has_is_found_there() {
    let fleet = single_edge(|_| {}).await;
    for seed in 0..3 {
        let body = bytes(seed, LARGE);
        let cid = fleet.ipfs().add_file(&body);
        // The chunk from 1 MiB on.
        let chunk = fleet.ipfs().add_file(&body.slice(4 << 18..5 << 18)).to_string();
        fleet.fault_gateway(0, json!({"lacks": chunk})).await;
        fleet.fault_gateway(1, json!({"corrupt_block": chunk})).await;
        let reply = fleet.get(&format!("/ipfs/{cid}")).await;
        assert!(reply.status == StatusCode::OK && reply.complete && reply.body == body, "{seed}");
    }
}

#[tokio::test]
async fn where_every_gateway_lies_nothing_wrong_is_sent() {
    let fleet = single_edge(|_| {}).await;
    let body = bytes(1, LARGE);
    let cid = fleet.ipfs().add_file(&body);
    let chunk = fleet.ipfs().add_file(&body.slice(4 << 18..5 << 18)).to_string();
    fleet.fault_gateways(json!({"corrupt_block": chunk})).await;
    let url = format!("/ipfs/{cid}");
    let cut = fleet.get(&url).await;
    assert!(!(cut.status == StatusCode::OK && cut.complete), "{} bytes", cut.body.len());
    assert!(cut.status != StatusCode::OK || body.starts_with(&cut.body));
    fleet.fault_gateways(json!({"corrupt": true})).await;
    let refused = fleet.get(&format!("/ipfs/{}", fleet.ipfs().add_file(&bytes(2, 9_000)))).await;
    assert!(refused.status.is_server_error(), "{refused:?}");
    fleet.fault_gateways(json!({})).await;
    eventually("they are trusted again, block by block", async || {
        let reply = fleet.get(&url).await;
        reply.status == StatusCode::OK && reply.complete && reply.body == body
    })
    .await;
}

#[tokio::test]
async fn busy_gateways_give_503_with_retry_after_and_hits_are_still_served() {
    let fleet = single_edge(|_| {}).await;
    let known = format!("/ipfs/{}", fleet.ipfs().add_file(&bytes(1, 5_000)));
    fleet.client.get_into_memory(&fleet.edge(0, &known)).await;
    fleet.fault_gateways(json!({"status": 429, "retry_after_s": 7})).await;
    let busy = fleet.get(&format!("/ipfs/{}", fleet.ipfs().add_file(&bytes(2, 5_000)))).await;
    assert_eq!(busy.status, StatusCode::SERVICE_UNAVAILABLE, "{busy:?}");
    assert!(busy.header("retry-after").parse::<u64>().unwrap() >= 1);
    assert_eq!(fleet.get(&known).await.status, StatusCode::OK);
}

/// One edge with gateways, and somebody who uploads to the vault "photos".
async fn with_uploads(change: impl FnOnce(&mut Topology)) -> (Fleet, Uploader) {
    let (fleet, uploader) = uploads::fleet(|topology| {
        topology.regions = 1;
        topology.ipfs = true;
        change(topology);
    })
    .await;
    uploader.has_vault(json!({"name": "photos"})).await;
    (fleet, uploader)
}

/// Uploads a file, and has every edge forget it once it is on Walrus; what it says of itself.
async fn uploaded(fleet: &Fleet, uploader: &Uploader, name: &str, content: &Bytes) -> Value {
    let file = uploader.upload_to("photos", name, content).await;
    let file = uploader.sees(&file, "certified", fleet.cluster.edges().len()).await;
    fleet.operator().purge(&[file["blobId"].as_str().unwrap()]).await;
    file
}

fn is_right(reply: &Reply, content: &Bytes) -> bool {
    reply.status == StatusCode::OK && reply.complete && reply.body == *content
}

#[tokio::test]
async fn an_upload_has_the_cid_that_ipfs_gives_it() {
    let (fleet, uploader) = with_uploads(|_| {}).await;
    for (name, length) in [("one byte", 1), ("one block", 70_000), ("several", 600_000)] {
        let content = bytes(1, length);
        let file = uploaded(&fleet, &uploader, name, &content).await;
        assert_eq!(file["cid"], fleet.ipfs().add_file(&content).to_string(), "{name}");
    }
}

#[tokio::test]
async fn blob_missing_from_aggregators_is_fetched_from_ipfs_and_verified() {
    let (fleet, uploader) = with_uploads(|_| {}).await;
    let content = bytes(1, 600_000);
    let file = uploaded(&fleet, &uploader, "a", &content).await;
    fleet.ipfs().add_file(&content);
    fleet.fault_all(json!({"refuse": true})).await;
    let id: BlobId = file["blobId"].as_str().unwrap().parse().unwrap();
    let reply = fleet.get(&format!("/cdn/{id}")).await;
    assert!(is_right(&reply, &content), "{reply:?}");
    assert_eq!(reply.header("x-source"), "ipfs");
    assert_eq!(reply.header("etag"), format!("\"{id}\""));
    assert!(reply.header("cache-status").ends_with("detail=full"), "{reply:?}");
    // Nobody knows what else this one is called.
    let unknown = fleet.get(&format!("/cdn/{}", BlobId::from_bytes([7; 32]))).await;
    assert!(unknown.status.is_server_error(), "{unknown:?}");
}

#[tokio::test]
async fn timed_a_cid_that_no_gateway_gives_comes_from_walrus() {
    let (fleet, uploader) = with_uploads(|_| {}).await;
    for (name, length, faults) in [
        ("one block", 70_000, json!({})),
        ("several", 600_000, json!({})),
        ("no gateway", 80_000, json!({"refuse": true})),
        ("they look for it for long", 90_000, json!({"latency_ms": 60_000})),
    ] {
        let content = bytes(length as u64, length);
        let file = uploaded(&fleet, &uploader, name, &content).await;
        fleet.fault_gateways(faults).await;
        let (url, began) = (format!("/ipfs/{}", file["cid"].as_str().unwrap()), Instant::now());
        let reply = fleet.get(&url).await;
        assert!(is_right(&reply, &content), "{name}: {reply:?}");
        assert_eq!(reply.header("x-source"), "walrus", "{name}");
        timed::assert_within(began.elapsed(), Duration::from_secs(8));
        // It is only the control plane's word.
        assert_eq!(reply.header("cache-control"), "public, max-age=60", "{name}");
        assert!(is_right(&fleet.get(&url).await, &content), "{name}, again");
    }
}

#[tokio::test]
async fn blocked_blob_is_also_blocked_by_its_cid() {
    let (fleet, uploader) = with_uploads(|_| {}).await;
    let content = bytes(1, 70_000);
    let file = uploaded(&fleet, &uploader, "a", &content).await;
    fleet.operator().block(&[file["blobId"].as_str().unwrap()]).await;
    let by_cid = fleet.get(&format!("/ipfs/{}", file["cid"].as_str().unwrap())).await;
    assert_eq!(by_cid.status, WITHHELD, "{by_cid:?}");
    fleet.ipfs().add_file(&content);
    fleet.fault_all(json!({"refuse": true})).await;
    let by_id = fleet.get(&format!("/cdn/{}", file["blobId"].as_str().unwrap())).await;
    assert_eq!(by_id.status, WITHHELD);
}

#[tokio::test]
async fn blocked_cid_is_not_served_from_walrus() {
    let (fleet, uploader) = with_uploads(|_| {}).await;
    let content = bytes(1, 70_000);
    let file = uploaded(&fleet, &uploader, "a", &content).await;
    let (cid, id) = (file["cid"].as_str().unwrap(), file["blobId"].as_str().unwrap());
    let path = format!("/ipfs/{cid}");
    assert!(is_right(&fleet.get(&path).await, &content), "its copy is known by now");
    fleet.operator().block(&[cid]).await;
    assert_eq!(fleet.get(&path).await.status, WITHHELD);
    assert_eq!(fleet.get(&format!("/cdn/{id}")).await.status, WITHHELD, "it is the same content");
}

#[tokio::test]
async fn an_upload_is_withheld_under_every_address_whichever_of_its_names_is_blocked() {
    let (fleet, uploader) = with_uploads(|it| it.regions = 3).await;
    let (operator, content) = (fleet.operator(), bytes(1, 70_000));
    let file = uploaded(&fleet, &uploader, "a", &content).await;
    fleet.ipfs().add_file(&content);
    let (cid, id) = (file["cid"].as_str().unwrap(), file["blobId"].as_str().unwrap());
    let paths = [format!("/ipfs/{cid}"), format!("/cdn/{id}")];
    let all_are = async |status| {
        for (edge, path) in (0..3).flat_map(|edge| paths.iter().map(move |path| (edge, path))) {
            let reply = fleet.client.get(&fleet.edge(edge, path)).await;
            assert_eq!(reply.status, status, "{path} of edge {edge}: {reply:?}");
        }
    };
    for (blocked, unblocked) in [(id, cid), (cid, id)] {
        // Edges have it under both.
        for path in &paths {
            fleet.everywhere(path).await;
        }
        operator.block(&[blocked]).await;
        all_are(WITHHELD).await;
        assert_eq!(operator.blocks().await.len(), 2, "both are listed");
        operator.unblock(&[unblocked]).await;
        all_are(StatusCode::OK).await;
    }
}

#[tokio::test]
async fn blocking_a_cid_aborts_its_in_flight_responses_from_walrus() {
    // More than the sockets and windows between the two hold.
    const LENGTH: usize = 24 << 20;
    let (fleet, uploader) = with_uploads(|topology| topology.max_body = LENGTH).await;
    let file = uploader.upload_to("photos", "a", &Bytes::from(vec![7; LENGTH])).await;
    let cid = uploader.sees(&file, "certified", 1).await["cid"].as_str().unwrap().to_owned();
    let (url, http2) = (fleet.edge(0, &format!("/ipfs/{cid}")), Client::http2());
    let http1 = Client::with_small_receive_buffer();
    let (first, second) = (begun(&http1, &url).await, begun(&http2, &url).await);
    // From now on edges alone know that both are the same.
    let deleted = uploader.ask(Method::DELETE, &format!("/files/{file}"), "text/plain", "").await;
    assert_eq!(deleted.status, StatusCode::ACCEPTED, "{deleted:?}");
    let operator = fleet.operator();
    operator.block(&[&cid]).await;
    assert_eq!(operator.blocks().await.len(), 1);
    assert!(!is_whole(first).await, "over HTTP/1.1");
    assert!(!is_whole(second).await, "over HTTP/2");
}
