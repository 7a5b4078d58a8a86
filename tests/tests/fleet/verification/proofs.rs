//! Blobs are proved by the hashes that storage nodes give, however many come at once.

use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use tokio::time::Instant;
use wcdn_proto::{BlobId, ByteSize, Span};
use wcdn_tests::{Fleet, bytes, client::Reply, eventually, timed};
use wcdn_walrus::Encoding;

/// More than one thread could compute the ids of in a second.
const BURST: u64 = 8;

/// One region, in which ids cost what they cost on the public networks.
async fn fleet(change: impl FnOnce(&mut wcdn_node::Config)) -> Fleet {
    Fleet::single(|topology| {
        topology.encoding = Encoding::PUBLIC;
        topology.max_body = 64 << 20;
        topology.edge.verify.workers = 1;
        change(&mut topology.edge);
    })
    .await
}

async fn stored(fleet: &Fleet) -> Vec<BlobId> {
    let mut ids = Vec::new();
    for seed in 0..BURST {
        ids.push(fleet.store(bytes(seed, 10_000)).await);
    }
    ids
}

/// Asks an edge for all of them at once.
async fn burst(fleet: &Fleet, edge: usize, ids: &[BlobId]) -> Vec<Reply> {
    let urls: Vec<_> = ids.iter().map(|id| fleet.edge(edge, &format!("/cdn/{id}"))).collect();
    join_all(urls.iter().map(|url| fleet.client.get(url))).await
}

#[tokio::test]
async fn burst_of_new_blobs_is_verified_despite_a_corrupt_origin() {
    let fleet = fleet(|_| {}).await;
    let ids = stored(&fleet).await;
    fleet.fault(0, json!({"corrupt": true})).await;
    for (seed, reply) in (0..).zip(burst(&fleet, 0, &ids).await) {
        assert_eq!(reply.body, bytes(seed, 10_000), "{seed}");
        assert!(reply.header("cache-status").ends_with("detail=full"), "{reply:?}");
    }
    assert_eq!(fleet.metric("wcdn_checks_total", r#"by="id""#).await, 0.0, "no id was computed");
    let blamed = fleet.metric("wcdn_verifications_total", r#"result="mismatch""#).await;
    assert!(blamed > 0.0, "the liar was asked");
}

#[tokio::test]
async fn without_storage_nodes_a_burst_waits_for_its_blob_ids() {
    let fleet = fleet(|_| {}).await;
    let ids = stored(&fleet).await;
    fleet.fault_storage_nodes(json!({"refuse": true})).await;
    fleet.fault(0, json!({"corrupt": true})).await;
    // So the one that contradicts the liar is the only one that can give the truth.
    fleet.fault(1, json!({"refuse": true})).await;
    for (seed, reply) in (0..).zip(burst(&fleet, 0, &ids).await) {
        assert!(reply.body == bytes(seed, 10_000), "{seed}: {} {:?}", reply.status, reply.headers);
        assert!(reply.header("cache-status").ends_with("detail=full"), "{reply:?}");
    }
}

#[tokio::test]
async fn faulty_storage_nodes_cause_no_wrong_bytes_or_long_waits() {
    let fleet = fleet(|_| {}).await;
    let other = fleet.store(bytes(99, 500)).await;
    let faults = [
        json!({"status": 404}),
        json!({"status": 500}),
        json!({"html": true}),
        json!({"extra_bytes": 1}),
        json!({"truncate_at": 1_000}),
        json!({"stall_at": 1_000}),
        json!({"flip_bit_at": 40}),
        json!({"flip_bit_at": 5_000}),
        json!({"metadata_of": other.to_string()}),
    ];
    for (seed, fault) in (0..).zip(faults) {
        let id = fleet.store(bytes(seed, 3_000)).await;
        fleet.fault_storage_nodes(fault.clone()).await;
        let reply = fleet.get(&format!("/cdn/{id}")).await;
        assert_eq!(reply.body, bytes(seed, 3_000), "{fault}");
        assert!(reply.header("cache-status").ends_with("detail=full"), "{fault}: {reply:?}");
    }
    assert_eq!(fleet.metric("wcdn_verifications_total", r#"result="mismatch""#).await, 0.0);
}

fn etag(id: &BlobId) -> String {
    format!("\"{id}\"")
}

#[tokio::test]
async fn streamed_body_is_verified_from_the_first_byte_with_a_corrupt_origin() {
    let fleet = fleet(|_| {}).await;
    for seed in 0..4 {
        let (origin, body) = (seed % 3, bytes(seed as u64, 3 << 20));
        let id = fleet.store(body.clone()).await;
        fleet.fault(origin, json!({"corrupt": true})).await;
        let reply = fleet.get(&format!("/cdn/{id}")).await;
        assert!(reply.complete && reply.body == body, "{reply:?}");
        assert!(reply.header("cache-status").ends_with("detail=full"), "{reply:?}");
        assert_eq!(reply.header("etag"), etag(&id));
        fleet.fault(origin, json!({})).await;
    }
    assert_eq!(fleet.metric("wcdn_checks_total", r#"by="id""#).await, 0.0);
}

#[tokio::test]
async fn large_blob_is_fetched_by_ranges_from_several_origins() {
    let fleet = fleet(|_| {}).await;
    let body = bytes(1, 24 << 20);
    let id = fleet.store(body.clone()).await;
    fleet.fault_all(json!({"read_mib_s": 16})).await;
    fleet.fault(2, json!({"read_mib_s": 16, "corrupt": true})).await;
    let reply = fleet.get(&format!("/cdn/{id}")).await;
    assert!(reply.complete && reply.body == body);
    assert!(reply.header("cache-status").ends_with("detail=full"), "{reply:?}");
    for origin in ["aggregator-1", "aggregator-2"] {
        let label = format!("origin=\"{origin}\",outcome=\"served\"");
        let served = fleet.metric("wcdn_origin_requests_total", &label).await;
        assert!(served >= 2.0, "{origin}: {served}");
    }
}

#[tokio::test]
async fn failed_ranges_fall_back_to_storage_nodes_or_a_whole_read() {
    let fleet = fleet(|_| {}).await;
    fleet.fault_all(json!({"read_mib_s": 16, "dead_rows": 0.16})).await;
    // Some rows are computed from the symbols that other nodes have; and then no node answers at all.
    for (seed, dead, reads) in [(1, 0.16, 1.3), (2, 1.0, 2.5)] {
        fleet.fault_storage_nodes(json!({"dead_rows": dead})).await;
        let body = bytes(seed, 17 << 20);
        let id = fleet.store(body.clone()).await;
        let before = fleet.metric("wcdn_origin_bytes_total", "").await;
        let reply = fleet.get(&format!("/cdn/{id}")).await;
        assert!(reply.complete && reply.body == body, "{dead}");
        assert_eq!(reply.header("etag"), etag(&id));
        let read = (fleet.metric("wcdn_origin_bytes_total", "").await - before) / body.len() as f64;
        assert!(read < reads, "{dead}: read {read} times");
    }
    assert_eq!(fleet.metric("wcdn_origin_requests_total", "outcome=\"lied\"").await, 0.0);
}

#[tokio::test]
async fn an_origin_has_time_to_read_a_whole_blob() {
    let fleet = fleet(|edge| edge.fetch.head_timeout = Span::secs(2)).await;
    let body = bytes(7, 16 << 20);
    let id = fleet.store(body.clone()).await;
    fleet.fault_all(json!({"read_mib_s": 4})).await;
    let reply = fleet.get(&format!("/cdn/{id}")).await;
    assert!(reply.complete && reply.body == body, "{reply:?}");
}

#[tokio::test]
async fn suffix_range_does_not_fetch_the_whole_blob() {
    let fleet = fleet(|edge| edge.fetch.slice = ByteSize::mib(1)).await;
    let body = bytes(5, 24 << 20);
    let id = fleet.store(body.clone()).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let end = fleet.client.range(&url, "bytes=-100").await;
    assert_eq!((end.header("etag"), &end.body[..]), (&*etag(&id), &body[body.len() - 100..]));
    assert!(end.header("cache-status").ends_with("detail=full"), "{end:?}");
    let fetched = fleet.metric("wcdn_origin_bytes_total", "").await;
    assert!(fetched < f64::from(12 << 20), "{fetched} bytes for a small range");
    let whole = fleet.client.get(&url).await;
    assert!(whole.complete && whole.body == body);
}

#[tokio::test]
async fn suffix_range_does_not_wait_for_an_in_flight_fill() {
    let fleet = fleet(|edge| edge.fetch.slice = ByteSize::mib(1)).await;
    let body = bytes(6, 24 << 20);
    let id = fleet.store(body.clone()).await;
    fleet.fault_all(json!({"read_mib_s": 2})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let end = async {
        eventually("the whole is on its way", || async {
            fleet.metric("wcdn_fills_in_flight", "").await > 0.0
        })
        .await;
        fleet.client.range(&url, "bytes=-100").await
    };
    tokio::select! {
        _ = fleet.client.get(&url) => panic!("its end waited for all of it"),
        end = end => assert_eq!(&end.body[..], &body[body.len() - 100..]),
    }
}

#[tokio::test]
async fn timed_stalled_body_resumes_promptly_from_another_origin() {
    // The request fails before this timeout, unless the edge detects the stall sooner.
    let fleet = fleet(|edge| edge.fetch.idle_timeout = Span::secs(600)).await;
    fleet.fault(0, json!({"stall_at": 2_000})).await;
    for seed in 0..6 {
        let body = bytes(seed, 10_000);
        let id = fleet.store(body.clone()).await;
        let asked = Instant::now();
        assert_eq!(fleet.get(&format!("/cdn/{id}")).await.body, body);
        timed::assert_within(asked.elapsed(), Duration::from_secs(6));
    }
    let stalled = fleet.metric("wcdn_origin_requests_total", "outcome=\"timed_out\"").await;
    assert!(stalled > 0.0, "one that stands still was asked");
}

#[tokio::test]
async fn slices_of_a_blob_too_large_to_hold_are_proved() {
    let fleet = fleet(|edge| {
        edge.cache.memory = ByteSize::mib(64);
        edge.fetch.slice = ByteSize::mib(1);
    })
    .await;
    let body = bytes(3, 20 << 20);
    let id = fleet.store(body.clone()).await;
    fleet.fault(1, json!({"corrupt": true})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let head = fleet.client.head(&url).await;
    assert_eq!((head.header("etag"), head.header("content-length")), (&*etag(&id), "20971520"));
    let part = fleet.client.range(&url, "bytes=9000000-9000999").await;
    assert_eq!((part.header("etag"), &part.body[..]), (&*etag(&id), &body[9_000_000..9_001_000]));
    let whole = fleet.client.get(&url).await;
    assert!(whole.complete && whole.body == body);
    assert!(whole.header("cache-status").ends_with("detail=full"), "{whole:?}");
}

#[tokio::test]
async fn a_blob_too_large_to_hold_is_whole_though_storage_nodes_are_down() {
    let fleet = fleet(|edge| {
        edge.cache.memory = ByteSize::mib(64);
        edge.fetch.slice = ByteSize::mib(1);
    })
    .await;
    let dead = json!({"read_mib_s": 32, "dead_rows": 0.16});
    fleet.fault_all(dead.clone()).await;
    fleet.fault_storage_nodes(dead).await;
    let body = bytes(3, 20 << 20);
    let id = fleet.store(body.clone()).await;
    let whole = fleet.get(&format!("/cdn/{id}")).await;
    assert!(
        whole.complete && whole.body == body,
        "{}: {:?}, {} bytes",
        whole.status,
        whole.headers,
        whole.body.len()
    );
    assert!(whole.header("cache-status").ends_with("detail=full"), "{whole:?}");
    assert_eq!(fleet.metric("wcdn_origin_requests_total", "outcome=\"lied\"").await, 0.0);
}
