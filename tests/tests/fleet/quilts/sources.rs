//! The sources of a file in a quilt that is too large to be fetched whole by default.

use serde_json::json;
use wcdn_proto::{BlobId, ByteSize, Span};
use wcdn_tests::{Fleet, bytes, eventually, redis::Redis, region};
use wcdn_walrus::Encoding;

async fn large_quilt(fleet: &Fleet) -> BlobId {
    let files = [
        ("a", bytes(1, 700), "image/png"),
        ("b", bytes(1, 700), "image/png"),
        ("c", bytes(1, 700), "image/png"),
        ("filler", bytes(2, 4_300_000), "image/png"),
    ];
    fleet.store_quilt(&files).await.0
}

/// Reads a small file, and returns its `X-Source`.
async fn source_of(fleet: &Fleet, edge: usize, quilt: BlobId, name: &str) -> String {
    let reply = fleet.client.get(&fleet.edge(edge, &format!("/cdn/{quilt}/{name}"))).await;
    assert_eq!(reply.body, bytes(1, 700), "{:?}", reply.headers);
    reply.header("x-source").to_owned()
}

#[tokio::test]
async fn a_quilt_in_redis_is_preferred_to_columns_from_walrus() {
    let redis = Redis::start().await;
    let fleet = Fleet::with(|topology| {
        topology.regions = 1;
        topology.edges_per_region = 2;
        topology.edge.fetch.hedge = 0.0;
        redis.serve(topology);
    })
    .await;
    let quilt = large_quilt(&fleet).await;
    assert_eq!(source_of(&fleet, 1, quilt, "a").await, "walrus");
    assert!(fleet.get(&format!("/cdn/{quilt}")).await.complete);
    eventually("Redis has the quilt", || redis.has(&quilt)).await;
    let fetches = fleet.fetches(&quilt).await;
    assert_eq!(source_of(&fleet, 1, quilt, "b").await, "redis");
    assert_eq!(source_of(&fleet, 1, quilt, "c").await, "memory");
    assert_eq!(fleet.fetches(&quilt).await, fetches);
}

#[tokio::test]
async fn a_file_that_any_peer_fetched_is_shared_until_it_is_purged() {
    let fleet = region::peered(|topology| topology.regions = 1).await;
    let quilt = large_quilt(&fleet).await;
    let edges = region::owners(&quilt);
    assert_eq!(source_of(&fleet, edges[2], quilt, "a").await, "walrus");
    assert_eq!(source_of(&fleet, edges[0], quilt, "a").await, "peer");
    assert_eq!(fleet.fetches(&quilt).await, 2, "the index and the file");
    fleet.operator().purge(&[quilt]).await;
    assert_eq!(source_of(&fleet, edges[1], quilt, "a").await, "walrus");
}

#[tokio::test]
async fn a_file_with_silent_columns_is_hedged_with_the_whole_quilt() {
    let fleet = Fleet::single(|_| {}).await;
    let quilt = large_quilt(&fleet).await;
    assert_eq!(fleet.get(&format!("/v1/quilts/{quilt}/patches")).await.status, 200);
    fleet.fault_all(json!({"dead_rows": 1.0})).await;
    assert_eq!(source_of(&fleet, 0, quilt, "b").await, "walrus");
    assert_eq!(source_of(&fleet, 0, quilt, "c").await, "memory");

    // No range can succeed, so these bytes show that the edge requested the whole quilt.
    let mut sent = 0;
    for aggregator in 0..3 {
        let stats = fleet.client.get(&format!("{}/_stats", fleet.aggregator(aggregator))).await;
        sent += stats.json()["body_bytes"].as_u64().unwrap();
    }
    assert!(sent > 1_000_000, "aggregators sent {sent} bytes");
}

#[tokio::test]
async fn memory_hits_on_a_file_restore_its_quilt_to_redis() {
    let redis = Redis::start().await;
    let fleet = Fleet::single(|topology| {
        redis.serve(topology);
        topology.edge.redis.ttl = Span::secs(4);
    })
    .await;
    let (quilt, _) = fleet.store_quilt(&[("a", bytes(1, 700), "image/png")]).await;
    for _ in 0..2 {
        eventually("Redis has the quilt", || async {
            source_of(&fleet, 0, quilt, "a").await;
            redis.has(&quilt).await
        })
        .await;
        redis.ask::<()>(&redis::cmd("FLUSHALL")).await;
    }
}

#[tokio::test]
async fn files_come_from_the_cached_slices_of_an_oversized_quilt_until_it_is_purged() {
    let fleet = region::peered(|topology| {
        topology.regions = 1;
        // Slices can be verified only with enough shards.
        topology.encoding = Encoding::new(200).unwrap();
        topology.edge.verify.max = ByteSize::mib(2);
        topology.edge.verify.wait = Span::secs(60);
        topology.edge.fetch.slice = ByteSize::mib(1);
    })
    .await;
    let quilt = large_quilt(&fleet).await;
    assert!(fleet.get(&format!("/cdn/{quilt}")).await.complete);
    for (edge, name) in [(1, "a"), (2, "b")] {
        let source = source_of(&fleet, edge, quilt, name).await;
        assert!(["peer", "memory"].contains(&source.as_str()), "{name} came from {source}");
    }
    fleet.operator().purge(&[quilt]).await;
    assert_eq!(source_of(&fleet, 1, quilt, "a").await, "walrus");
}
