//! Reads of content that only another region has cached.

use bytes::Bytes;
use http::StatusCode;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{Fleet, bytes, eventually, redis::Redis};
use wcdn_walrus::Encoding;

/// The first edge of the second region.
const OTHER_REGION: usize = 2;

#[tokio::test]
async fn blobs_and_quilt_files_come_from_another_region_until_they_are_purged() {
    let fleet = Fleet::with(|topology| {
        // Slices can be verified only with enough shards.
        topology.encoding = Encoding::new(200).unwrap();
        topology.regions = 2;
        topology.edges_per_region = 2;
        topology.control_plane = true;
        topology.peers = true;
        topology.region_fills = true;
        topology.edge.region_fills.head_start = Span::secs(60);
        topology.edge.fetch.hedge = 0.0;
        topology.edge.verify.max = ByteSize::mib(2);
        topology.edge.fetch.slice = ByteSize::mib(1);
    })
    .await;
    for edge in 0..4 {
        let has_peer = async || fleet.metric_of(edge, "wcdn_peer_nodes", "").await > 1.0;
        eventually("the edge knows its peer", has_peer).await;
    }
    let read = async |edge: usize, path: &str, expected: &Bytes| {
        let reply = fleet.client.get(&fleet.edge(edge, path)).await;
        assert_eq!(reply.status, StatusCode::OK, "{path}");
        assert!(reply.body == *expected, "{path}");
        reply.header("x-source").to_owned()
    };
    let wait_for_fills = async || {
        for edge in 0..4 {
            let is_idle = async || fleet.metric_of(edge, "wcdn_fills_in_flight", "").await < 1.0;
            eventually("the fills have ended", is_idle).await;
        }
    };

    // A body that comes with the lookup, one that needs a second request, and a blob in slices.
    for length in [10_000, 300_000, 2_500_000] {
        let body = bytes(1, length);
        let id = fleet.store(body.clone()).await;
        let path = format!("/cdn/{id}");
        read(0, &path, &body).await;
        wait_for_fills().await;
        let fetches = fleet.fetches(&id).await;
        read(OTHER_REGION, &path, &body).await;
        assert_eq!(fleet.fetches(&id).await, fetches, "{length} bytes");
    }

    let files = [("a.css", bytes(2, 2_000), "text/css"), ("b.png", bytes(3, 90_000), "image/png")];
    let (quilt, _) = fleet.store_quilt(&files).await;
    let first_path = format!("/cdn/{quilt}/a.css");
    read(0, &first_path, &files[0].1).await;
    let fetches = fleet.fetches(&quilt).await;
    for (name, body, _) in &files {
        assert_eq!(read(OTHER_REGION, &format!("/cdn/{quilt}/{name}"), body).await, "region");
    }
    assert_eq!(fleet.fetches(&quilt).await, fetches);

    fleet.operator().purge(&[quilt]).await;
    read(OTHER_REGION, &first_path, &files[0].1).await;
    assert!(fleet.fetches(&quilt).await > fetches);
}

#[tokio::test]
async fn a_copy_that_only_redis_holds_is_sent_to_another_region() {
    let redis = Redis::start().await;
    let mut fleet = Fleet::with(|topology| {
        topology.regions = 2;
        topology.region_fills = true;
        topology.edge.region_fills.head_start = Span::secs(60);
        redis.serve(topology);
    })
    .await;
    // Redis stores it in two slices.
    let body = bytes(1, 1_200_000);
    let id = fleet.store(body.clone()).await;
    let path = format!("/cdn/{id}");
    assert!(fleet.get(&path).await.body == body);
    eventually("Redis has the blob", || redis.has(&id)).await;
    // The first region loses its memory, and the second its access to Redis.
    fleet.restart_edge(0, |_| {}).await;
    fleet.restart_edge(1, |config| config.redis.urls.clear()).await;

    let fetches = fleet.fetches(&id).await;
    let reply = fleet.client.get(&fleet.edge(1, &path)).await;
    assert_eq!(reply.header("x-source"), "region");
    assert!(reply.body == body);
    assert_eq!(fleet.fetches(&id).await, fetches);
}
