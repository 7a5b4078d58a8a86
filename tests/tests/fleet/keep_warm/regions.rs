//! Warming several regions that fill from each other.

use wcdn_tests::Fleet;

use super::{
    library::{self, Library, aggregator_requests},
    support::{enable_disk, enable_region_fills},
};

#[tokio::test]
async fn three_regions_read_the_library_from_aggregators_once() {
    let disks = tempfile::tempdir().unwrap();
    let fleet = Box::pin(Fleet::with(|topology| {
        library::configure(topology);
        enable_disk(&mut topology.edge, disks.path());
        enable_region_fills(topology);
        // The automatic preload of each upload fetches the same blobs at the same time.
        topology.control.storing.preload = true;
    }))
    .await;
    let library = Box::pin(Library::upload(&fleet)).await;
    library.wait_until_warm(&["us-west", "eu-west", "asia-pacific"]).await;
    for edge in fleet.cluster.edges() {
        library.assert_served(&edge.url, edge.region.as_str()).await;
    }

    let mut sent = 0;
    for aggregator in 0..3 {
        let stats = fleet.client.get(&format!("{}/_stats", fleet.aggregator(aggregator))).await;
        sent += stats.json()["body_bytes"].as_u64().unwrap();
    }
    let mut stored = 0;
    for (id, requests) in aggregator_requests(&fleet).await {
        let blob = fleet.client.get(&format!("{}/v1/blobs/{id}", fleet.aggregator(0))).await.body;
        eprintln!("{id}: {} bytes, {requests} aggregator requests", blob.len());
        stored += blob.len() as u64;
    }
    assert!(sent <= stored + stored / 10, "aggregators sent {sent} bytes of {stored} stored");
}
