//! Responses from the disk cache, and which content it stores.

use std::{
    cell::{Cell, RefCell},
    collections::HashSet,
};

use futures_util::future::join_all;
use http::StatusCode;
use wcdn_dev::Topology;
use wcdn_node::config::Mode;
use wcdn_proto::ByteSize;
use wcdn_tests::{bytes, eventually, region};

use super::{DiskFleet, cache_file, sliceable_encoding};

/// Makes blobs above 2 MiB too large to cache whole.
fn small_memory(topology: &mut Topology) {
    topology.encoding = sliceable_encoding();
    topology.edge.cache.memory = ByteSize::mib(16);
    topology.edge.fetch.slice = ByteSize::mib(1);
}

/// Requests a path from the first edge, and waits until its content is on disk.
async fn fill(fleet: &DiskFleet, path: &str, body: &[u8]) {
    let records = fleet.metric("wcdn_disk_records", "").await;
    let reply = fleet.get(path).await;
    assert!(reply.complete && reply.body == body, "{path}: {:?}", reply.headers);
    let expected = records + body.len().div_ceil(1 << 20) as f64;
    eventually("all records are written", || async {
        fleet.metric("wcdn_disk_records", "").await >= expected
    })
    .await;
    let file = fleet.cache_file("us-west-1");
    eventually("the last part is on disk", || async { cache_file::holds(&file, body) }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_blob_is_read_by_range_with_any_slice_size_and_around_damage() {
    let mut fleet = DiskFleet::start(small_memory).await;
    let body = bytes(1, 9_000_000);
    let id = fleet.store(body.clone()).await;
    let path = format!("/cdn/{id}");
    fill(&fleet, &path, &body).await;
    let fetches = fleet.fetches(&id).await;

    // With 128 MiB of memory, the edge would fetch this blob whole.
    for (memory, slice) in [(16, 1 << 20), (16, 300 << 10), (128, 4 << 20)] {
        fleet
            .restart(0, |config| {
                config.cache.memory = ByteSize::mib(memory);
                config.fetch.slice = ByteSize::new(slice);
            })
            .await;
        for range in [0..100, 4_194_000..4_195_000, 8_999_990..9_000_000] {
            let before = fleet.metric("wcdn_disk_read_bytes_total", "").await;
            let header = format!("bytes={}-{}", range.start, range.end - 1);
            let reply = fleet.client.range(&fleet.edge(0, &path), &header).await;
            let case = format!("{header}, {memory} MiB of memory, slices of {slice}");
            assert_eq!(reply.status, StatusCode::PARTIAL_CONTENT, "{case}");
            assert_eq!(reply.header("x-source"), "disk", "{case}");
            assert!(reply.complete && reply.body == body.slice(range), "{case}");
            let read = fleet.metric("wcdn_disk_read_bytes_total", "").await - before;
            assert!(read > 0.0 && read < 300_000.0, "{case}: read {read} bytes");
        }
    }
    let head = fleet.client.head(&fleet.edge(0, &path)).await;
    assert_eq!(head.header("content-length"), "9000000");
    assert_eq!(head.header("etag"), format!("\"{id}\""));
    let outside = fleet.client.range(&fleet.edge(0, &path), "bytes=9000000-").await;
    assert_eq!(outside.status, StatusCode::RANGE_NOT_SATISFIABLE);
    assert_eq!(fleet.fetches(&id).await, fetches);

    fleet
        .restart(0, |config| {
            (config.cache.memory, config.fetch.slice) = (ByteSize::mib(16), ByteSize::mib(1));
        })
        .await;
    cache_file::flip_bit(&fleet.cache_file("us-west-1"), &body, 5_500_000);
    let reply = fleet.get(&path).await;
    assert_eq!(reply.header("x-source"), "disk");
    assert!(reply.complete && reply.body == body, "received {} bytes", reply.body.len());
    assert_eq!(fleet.metric("wcdn_disk_corrupt_records_total", "").await, 1.0);
    let fetched = fleet.metric("wcdn_origin_bytes_total", "").await;
    assert!(fetched > 0.0 && fetched < 5_000_000.0, "fetched {fetched} bytes");
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ipfs_content_is_served_from_disk_until_it_is_purged() {
    let mut fleet = DiskFleet::start(|topology| {
        small_memory(topology);
        topology.ipfs = true;
    })
    .await;
    let files = [bytes(1, 600_000), bytes(2, 3_000_000)].map(|it| (fleet.ipfs().add_file(&it), it));
    for (cid, body) in &files {
        fill(&fleet, &format!("/ipfs/{cid}"), body).await;
    }
    fleet.restart(0, |_| {}).await;
    for (cid, body) in &files {
        let (path, requests) = (format!("/ipfs/{cid}"), fleet.asked_of_gateways(cid).await);
        let reply = fleet.get(&path).await;
        assert_eq!(reply.header("x-source"), "disk", "{} bytes", body.len());
        assert_eq!(reply.header("etag"), format!("\"{cid}\""));
        assert!(reply.complete && reply.body == body);
        assert_eq!(fleet.asked_of_gateways(cid).await, requests);
        fleet.operator().purge(&[cid]).await;
        assert_eq!(fleet.get(&path).await.header("x-source"), "ipfs");
    }
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_requests_move_a_small_blob_from_disk_into_memory() {
    let mut fleet = DiskFleet::start(|_| {}).await;
    let body = bytes(1, 20_000);
    let id = fleet.store(body.clone()).await;
    let path = format!("/cdn/{id}");
    fill(&fleet, &path, &body).await;
    fleet.restart(0, |_| {}).await;
    let fetches = fleet.fetches(&id).await;

    let replies = join_all((0..16).map(|_| fleet.get(&path))).await;
    assert!(replies.iter().all(|reply| reply.complete && reply.body == body));
    assert!(replies.iter().any(|reply| reply.header("x-source") == "disk"));
    assert!(fleet.metric("wcdn_fills_total", "disk").await >= 1.0);
    assert_eq!(fleet.get(&path).await.header("x-source"), "memory");
    assert_eq!(fleet.fetches(&id).await, fetches);
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unverified_content_is_not_written() {
    let mut fleet = DiskFleet::start(|topology| {
        small_memory(topology);
        topology.edge.verify.mode = Mode::Off;
    })
    .await;
    for length in [9_000, 3_000_000] {
        let id = fleet.store(bytes(1, length)).await;
        let reply = fleet.get(&format!("/cdn/{id}")).await;
        assert!(reply.complete && reply.header("cache-status").ends_with("detail=origin"));
    }
    // A graceful restart flushes the write queue.
    fleet.restart(0, |_| {}).await;
    assert_eq!(fleet.metric("wcdn_disk_records", "").await, 0.0);
    fleet.stop().await;
}

/// Waits until each edge of the first region reads from both of its peers, whose ports change at a restart.
async fn wait_for_peers(fleet: &DiskFleet) {
    let (seeds, pairs) = (Cell::new(100), RefCell::new(HashSet::new()));
    eventually("the edges know each other's addresses", || async {
        let seed = seeds.replace(seeds.get() + 1);
        let id = fleet.store(bytes(seed, 100)).await;
        let owners = region::owners(&id);
        let reply = region::get(fleet, owners[1], &id, seed, 100).await;
        if reply.header("x-source") == "peer" {
            pairs.borrow_mut().insert((owners[1], owners[0]));
        }
        pairs.borrow().len() == region::NODES * (region::NODES - 1)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_blob_is_on_one_disk_of_a_region() {
    let mut fleet = DiskFleet::start(|topology| {
        region::reading_through_each_other(topology);
        topology.edge.cache.disk.size = ByteSize::mib(16);
    })
    .await;
    region::know_each_other(&fleet).await;
    let (mut ids, mut owned) = (Vec::new(), [0; region::NODES]);
    for seed in 0..12 {
        let id = fleet.store(bytes(seed, 9_000)).await;
        for edge in 0..region::NODES {
            region::get(&fleet, edge, &id, seed, 9_000).await;
        }
        owned[region::owners(&id)[0]] += 1;
        ids.push(id);
    }
    for (edge, count) in owned.into_iter().enumerate() {
        fleet.wait_until_written(edge, count).await;
        fleet.restart(edge, |_| {}).await;
        assert_eq!(fleet.metric_of(edge, "wcdn_disk_records", "").await, count as f64);
    }

    // Every edge has lost its memory, and reads from the owner's disk.
    wait_for_peers(&fleet).await;
    for (seed, id) in (0..).zip(&ids) {
        let fetches = fleet.fetches(id).await;
        let reply = region::get(&fleet, region::owners(id)[1], id, seed, 9_000).await;
        assert_eq!(reply.header("x-source"), "peer");
        assert_eq!(fleet.fetches(id).await, fetches);
    }
    fleet.stop().await;
}
