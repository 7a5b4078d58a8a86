//! Pinned and preloaded content in the disk cache.

use serde_json::json;
use wcdn_dev::Topology;
use wcdn_proto::{
    BlobId, ByteSize,
    pb::admin::v1::{PinState, PurgeRequest},
};
use wcdn_tests::{bytes, eventually, region};

use super::{DiskFleet, cache_file};

/// Makes blobs above 2 MiB too large to cache whole, and blobs above 100 kB too large for pinned memory.
fn small_memory(topology: &mut Topology) {
    // The smallest network whose slices can be verified.
    topology.encoding = wcdn_walrus::Encoding::new(200).unwrap();
    topology.edge.cache.memory = ByteSize::mib(16);
    topology.edge.cache.pinned_memory = ByteSize::new(100_000);
    topology.edge.fetch.slice = ByteSize::new(900_000);
}

async fn wait_for_pins(fleet: &DiskFleet, edge: usize, state: &str, count: u32) {
    eventually(&format!("edge {edge} has {count} pins in state {state}"), || async {
        fleet.metric_of(edge, "wcdn_pins", state).await == f64::from(count)
    })
    .await;
}

async fn preload(fleet: &DiskFleet, id: BlobId) {
    let operator = fleet.operator();
    let job = operator.preloaded(&operator.preload(&[id], &["us-west"]).await).await;
    assert_eq!(job.regions[0].done, 1, "{job:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn pins_larger_than_memory_survive_damage_wrap_around_and_restarts_until_unpinned() {
    let mut fleet = DiskFleet::start(|topology| {
        small_memory(topology);
        topology.edge.cache.disk.size = ByteSize::mib(32);
    })
    .await;
    let operator = fleet.operator();
    let lengths = [17_000_000, 1_500_000, 20_000, 9_000_000, 4_000_000];
    let mut ids = Vec::new();
    for (seed, length) in (0..).zip(lengths) {
        ids.push(fleet.store(bytes(seed, length)).await);
    }
    let [large, _, _, extra, filler] = ids[..] else { unreachable!() };
    operator.hold(&ids[..3]).await;

    operator.pin(&[extra]).await;
    operator.settled_pins(&[extra]).await;
    let standing = operator.standing(&extra).await;
    assert_eq!(standing.state(), PinState::OverBudget, "{standing:?}");
    assert!(standing.reason.contains("cache.disk.size"), "{standing:?}");

    // The origins fail, so the request that finds the damage cannot repair it.
    fleet.restart(0, |_| {}).await;
    wait_for_pins(&fleet, 0, "held", 3).await;
    cache_file::flip_bit(&fleet.cache_file("us-west-1"), &bytes(1, lengths[1]), 1_200_000);
    fleet.fault_all(json!({"refuse": true})).await;
    assert!(!fleet.get(&format!("/cdn/{}", ids[1])).await.status.is_success());
    wait_for_pins(&fleet, 0, "held", 2).await;
    fleet.fault_all(json!({})).await;
    wait_for_pins(&fleet, 0, "held", 3).await;

    // 24 MB of other content makes the disk wrap around.
    let wrap_around = async |fleet: &DiskFleet| {
        for _ in 0..6 {
            operator.purge(&[filler]).await;
            preload(fleet, filler).await;
        }
    };
    let mut fetches = Vec::new();
    for id in &ids {
        fetches.push(fleet.fetches(id).await);
    }
    wrap_around(&fleet).await;
    fetches[4] = fleet.fetches(&filler).await;
    fleet.restart(0, |_| {}).await;
    wait_for_pins(&fleet, 0, "held", 3).await;
    for (n, source) in [(0, "disk"), (1, "disk"), (2, "memory"), (4, "disk")] {
        let reply = region::get(&fleet, 0, &ids[n], n as u64, lengths[n]).await;
        assert_eq!(reply.header("x-source"), source, "blob {n}");
        assert_eq!(fleet.fetches(&ids[n]).await, fetches[n], "blob {n}");
    }

    operator.unpin(&[large]).await;
    operator.held(&extra, 1).await;
    wrap_around(&fleet).await;
    region::get(&fleet, 0, &large, 0, lengths[0]).await;
    assert!(fleet.fetches(&large).await > fetches[0], "the unpinned blob was evicted");
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_disks_of_a_region_hold_a_large_pin_serve_it_to_peers_and_refetch_it_after_a_purge() {
    let mut fleet = DiskFleet::start(|topology| {
        region::reading_through_each_other(topology);
        small_memory(topology);
        // Unless the blob is pinned, slices this small are spread over the region.
        topology.edge.fetch.slice = ByteSize::new(64 << 10);
        topology.edge.cache.disk.size = ByteSize::mib(16);
    })
    .await;
    region::know_each_other(&fleet).await;
    let (operator, length) = (fleet.operator(), 3_000_000);
    let id = fleet.store(bytes(1, length)).await;
    let [first, second, other] = region::owners(&id)[..] else { unreachable!() };
    operator.hold(&[id]).await;

    let fetches = fleet.fetches(&id).await;
    let purge = PurgeRequest { ids: vec![id.to_string()], force: true, ..Default::default() };
    operator.complete(&operator.commit(purge).await).await;
    for edge in [first, second] {
        eventually("the owner has stored the blob again", || async {
            fleet.metric_of(edge, "wcdn_pin_fills_total", "held").await >= 2.0
        })
        .await;
    }
    operator.held(&id, 2).await;
    assert!(fleet.fetches(&id).await > fetches);

    fleet.restart(first, |_| {}).await;
    region::know_each_other(&fleet).await;
    wait_for_pins(&fleet, first, "held", 1).await;
    let fetches = fleet.fetches(&id).await;
    region::get(&fleet, other, &id, 1, length).await;
    assert_eq!(fleet.fetches(&id).await, fetches);
    assert!(fleet.metric_of(second, "wcdn_disk_used_bytes", "").await >= length as f64);
    assert_eq!(fleet.metric_of(other, "wcdn_disk_records", "").await, 0.0);
    fleet.stop().await;
}
