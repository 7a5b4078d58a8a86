//! Cold reads from aggregators with a high latency and a limited rate per connection.

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::json;
use wcdn_dev::Topology;
use wcdn_proto::{BlobId, ByteSize};
use wcdn_tests::{
    Fleet, bytes, eventually,
    region::{owners, peered},
    sites,
};
use wcdn_walrus::Encoding;

const MIB: usize = 1 << 20;

/// Uses the smallest network whose blobs are still fetched and verified by row.
fn with_rows(topology: &mut Topology) {
    topology.encoding = Encoding::new(200).unwrap();
    topology.max_body = 64 * MIB;
}

/// Makes blobs above 8 MiB too large to cache whole.
fn with_slices(topology: &mut Topology) {
    with_rows(topology);
    topology.edge.verify.max = ByteSize::mib(8);
    topology.edge.fetch.slice = ByteSize::mib(2);
}

/// Stores a blob, and has the simulator compute its hashes so that storage nodes respond at once.
async fn store(fleet: &Fleet, seed: u64, length: usize) -> (BlobId, Bytes) {
    let body = bytes(seed, length);
    let id = fleet.store(body.clone()).await;
    let node = fleet.cluster.standin().unwrap().storage_node_urls[0].authority().to_owned();
    let metadata = fleet.client.get(&format!("http://{node}/v1/blobs/{id}/metadata")).await;
    assert_eq!(metadata.status, StatusCode::OK);
    (id, body)
}

/// Sums a counter over the aggregators.
async fn aggregator_total(fleet: &Fleet, counter: &str) -> u64 {
    let mut sum = 0;
    for n in 0..3 {
        let stats = fleet.client.get(&format!("{}/_stats", fleet.aggregator(n))).await.json();
        sum += stats[counter].as_u64().unwrap();
    }
    sum
}

async fn origin_mib(fleet: &Fleet, edge: usize) -> f64 {
    fleet.metric_of(edge, "wcdn_origin_bytes_total", "").await / MIB as f64
}

async fn check_range(fleet: &Fleet, edge: usize, (id, body): &(BlobId, Bytes), start: usize) {
    let range = format!("bytes={start}-{}", start + 999);
    let reply = fleet.client.range(&fleet.edge(edge, &format!("/cdn/{id}")), &range).await;
    assert_eq!(reply.status, StatusCode::PARTIAL_CONTENT, "{reply:?}");
    assert!(reply.complete && reply.body == body.slice(start..start + 1_000), "{range}");
    assert_eq!(reply.header("etag"), format!("\"{id}\""), "the range is verified");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blob_costs_at_most_one_request_per_two_mib_whole_or_in_slices() {
    for change in [with_rows, with_slices] {
        let fleet = Fleet::single(change).await;
        let (id, body) = store(&fleet, 1, 20 * MIB).await;
        fleet.fault_all(json!({"latency_ms": 1_000, "connection_mib_s": 4})).await;
        let reply = fleet.get(&format!("/cdn/{id}")).await;
        assert!(reply.complete && reply.body == body);
        assert!(reply.header("cache-status").ends_with("detail=full"), "{:?}", reply.headers);
        let requests = fleet.fetches(&id).await;
        assert!((4..=14).contains(&requests), "{requests} requests");
        assert!(origin_mib(&fleet, 0).await < 25.0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_download_is_exact_whichever_aggregator_lies() {
    let fleet = Fleet::with(with_rows).await;
    let (id, body) = store(&fleet, 2, 12 * MIB).await;
    for liar in 0..3 {
        fleet.fault_all(json!({"latency_ms": 500})).await;
        fleet.fault(liar, json!({"latency_ms": 400, "corrupt": true})).await;
        let reply = fleet.client.get(&fleet.edge(liar, &format!("/cdn/{id}"))).await;
        assert!(reply.complete && reply.body == body, "{liar}");
        for origin in 0..3 {
            let label = format!("origin=\"aggregator-{}\",outcome=\"lied\"", origin + 1);
            let lies = fleet.metric_of(liar, "wcdn_origin_requests_total", &label).await;
            assert_eq!(lies > 0.0, origin == liar, "{label}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_aggregator_that_never_responds_gets_no_runs_of_later_downloads() {
    let fleet = Fleet::single(with_rows).await;
    let blobs = [store(&fleet, 9, 12 * MIB).await, store(&fleet, 10, 12 * MIB).await];
    fleet.fault_all(json!({"latency_ms": 500, "connection_mib_s": 4})).await;
    fleet.fault(1, json!({"latency_ms": 600_000})).await;
    let mut requests = Vec::new();
    for (id, body) in &blobs {
        let reply = fleet.get(&format!("/cdn/{id}")).await;
        assert!(reply.complete && reply.body == body);
        let stats = fleet.client.get(&format!("{}/_stats", fleet.aggregator(1))).await.json();
        requests.push(stats["by_blob"][id.to_string()].as_u64().unwrap_or(0));
    }
    // The request for the whole blob, which is sent before its length is known, may go to any aggregator.
    assert!(requests[0] > 0 && requests[1] <= 1, "{requests:?}");
}

#[tokio::test]
async fn a_range_request_spends_no_request_on_the_length() {
    let fleet = Fleet::single(with_rows).await;
    let (id, body) = store(&fleet, 3, 2 * MIB).await;
    let reply = fleet.client.range(&fleet.edge(0, &format!("/cdn/{id}")), "bytes=0-").await;
    assert!(reply.status == StatusCode::PARTIAL_CONTENT && reply.body == body);
    assert_eq!(fleet.fetches(&id).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_request_for_a_blob_that_is_too_large_supplies_its_first_slice() {
    let fleet = Fleet::single(with_slices).await;
    let blob = store(&fleet, 4, 9 * MIB).await;
    // Only the request for the whole blob can succeed: requests for ranges, rows and symbols time out.
    fleet.fault_all(json!({"latency_ms": 3_000, "dead_rows": 1.0})).await;
    // If the hashes arrived during the lookup in other regions, the edge would know the length and request only ranges.
    fleet.fault_storage_nodes(json!({"dead_rows": 1.0, "hold_at": 0})).await;
    let release_hashes = async {
        eventually("the edge requests the blob", || async { fleet.fetches(&blob.0).await > 0 })
            .await;
        fleet.fault_storage_nodes(json!({"dead_rows": 1.0})).await;
    };
    tokio::join!(check_range(&fleet, 0, &blob, 0), release_hashes);
    assert_eq!(aggregator_total(&fleet, "whole_reads").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_seek_does_not_wait_for_the_bytes_before_it() {
    let fleet = Fleet::with(with_rows).await;
    let blob = store(&fleet, 5, 24 * MIB).await;
    fleet.fault_all(json!({"latency_ms": 500, "connection_mib_s": 0.25})).await;
    // The first seek joins a fill of the whole blob, and the second reads a slice.
    for (edge, start) in [(0, 14 * MIB), (1, 20 * MIB - 5_000)] {
        check_range(&fleet, edge, &blob, start).await;
        let fetched = origin_mib(&fleet, edge).await;
        assert!(fetched < 3.5, "{fetched} MiB for a seek to {start}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_seek_at_another_edge_is_served_through_the_owner() {
    let fleet = peered(|topology| {
        with_rows(topology);
        topology.regions = 1;
    })
    .await;
    let blob = store(&fleet, 6, 15 * MIB).await;
    let [_, other, _] = owners(&blob.0)[..] else { panic!("a region has three edges") };
    fleet.fault_all(json!({"latency_ms": 500, "connection_mib_s": 0.25})).await;
    check_range(&fleet, other, &blob, 14 * MIB).await;
    let from_peer = fleet.metric_of(other, "wcdn_peer_bytes_total", "").await / MIB as f64;
    assert!((0.1..10.0).contains(&from_peer), "{from_peer} MiB");
    assert_eq!(origin_mib(&fleet, other).await, 0.0, "only the owner fetches");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edge_reads_ahead_of_a_viewer_and_stops_when_the_viewer_leaves() {
    let fleet = Fleet::single(with_slices).await;
    let (id, _) = store(&fleet, 7, 24 * MIB).await;
    fleet.fault_all(json!({"latency_ms": 2_000, "connection_mib_s": 0.1})).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let viewer = fleet.client.request(Method::GET, &url).open().await.unwrap();
    let slices = fleet.metric("wcdn_fills_in_flight", "").await;
    assert!(slices >= 4.0, "{slices} slices in flight");
    drop(viewer);
    eventually("all requests are closed", || async {
        fleet.metric("wcdn_fills_in_flight", "").await == 0.0
            && aggregator_total(&fleet, "in_flight").await == 0
    })
    .await;
    assert!(fleet.metric("wcdn_fills_total", "result=\"abandoned\"").await >= 3.0);
    assert!(origin_mib(&fleet, 0).await < 12.0);
}

#[tokio::test]
async fn a_seek_in_a_blob_that_only_storage_nodes_know_gets_the_aggregators_error() {
    let fleet = Fleet::with(with_rows).await;
    let (id, _) = store(&fleet, 8, 17 * MIB).await;
    for (edge, status) in [(0, 404), (1, 451)] {
        fleet.fault_all(json!({"status": status})).await;
        let reply =
            fleet.client.range(&fleet.edge(edge, &format!("/cdn/{id}")), "bytes=-100").await;
        assert_eq!(reply.status, status, "{reply:?}");
    }
}

#[tokio::test]
async fn a_page_prefetches_the_quilts_of_its_assets_within_the_miss_budget() {
    let assets = [("app.js", "script")];
    for has_budget in [true, false] {
        let (fleet, deployer) = sites::fleet(|topology| {
            topology.regions = 1;
            if !has_budget {
                topology.edge.limits.fills_per_client = 1;
            }
        })
        .await;
        deployer.create_site("blog").await;
        // The second deploy stores only the page, so the asset is in another quilt.
        deployer.deploy("blog", &[assets[0], ("index.html", "old page")]).await;
        deployer.deploy("blog", &[assets[0], ("index.html", "page")]).await;
        assert_eq!(sites::get(&fleet, 0, "blog.localhost", "/").await.body, "page");
        let filled = async || fleet.metric("wcdn_fills_total", "result=\"filled\"").await;
        eventually("the fills have ended", || async {
            fleet.metric("wcdn_fills_in_flight", "").await == 0.0
                && filled().await >= if has_budget { 2.0 } else { 1.0 }
        })
        .await;
        let before = filled().await;
        for (path, content) in assets {
            assert_eq!(
                sites::get(&fleet, 0, "blog.localhost", &format!("/{path}")).await.body,
                content
            );
        }
        if has_budget {
            assert_eq!(filled().await, before, "the assets needed no fetch");
        } else {
            assert_eq!(before, 1.0, "only the page was fetched");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn silent_storage_nodes_cost_one_whole_read_and_no_aggregator_is_blamed() {
    let fleet = Fleet::single(with_rows).await;
    let (id, body) = store(&fleet, 11, 8 * MIB).await;
    fleet.fault_all(json!({"latency_ms": 500, "connection_mib_s": 4, "dead_rows": 0.3})).await;
    fleet.fault_storage_nodes(json!({"without_slivers": true})).await;
    let reply = fleet.get(&format!("/cdn/{id}")).await;
    assert!(reply.complete && reply.body == body);
    assert_eq!(aggregator_total(&fleet, "whole_reads").await, 1);
    for outcome in ["refused", "timed_out"] {
        let label = format!("outcome=\"{outcome}\"");
        assert_eq!(fleet.metric("wcdn_origin_requests_total", &label).await, 0.0, "{label}");
    }
}
