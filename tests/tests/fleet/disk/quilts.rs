//! Quilt files on the disk tier.

use bytes::Bytes;
use http::StatusCode;
use serde_json::{Value, json};
use wcdn_dev::Topology;
use wcdn_proto::{BlobId, ByteSize, QuiltPatchId};
use wcdn_tests::{bytes, client::Reply, eventually, region};
use wcdn_walrus::quilt::{NewPatch, QuiltIndex};

use super::{DiskFleet, sliceable_encoding};

/// Larger than the 4 MiB that one memory entry can hold below.
const FILM: usize = 4_500_000;

fn small_memory(topology: &mut Topology) {
    topology.edge.cache.memory = ByteSize::mib(32);
    topology.edge.fetch.slice = ByteSize::mib(1);
}

fn file(name: &str, media: &str, data: Bytes) -> NewPatch {
    let tags =
        [("content-type", media), ("content-language", "de"), ("content-disposition", "inline")];
    NewPatch {
        identifier: name.into(),
        tags: tags.map(|(name, value)| (name.into(), value.into())).into(),
        data,
    }
}

async fn large_quilt(fleet: &DiskFleet) -> (BlobId, QuiltIndex) {
    let files = vec![
        file("app.css", "text/css", bytes(1, 2_000)),
        file("film.mp4", "video/mp4", bytes(2, FILM)),
        file("map.bin", "application/octet-stream", bytes(3, 700_000)),
    ];
    fleet.store_built(files, |_, _| {}).await
}

/// Sets the faults of every aggregator and storage node.
async fn fault_origins(fleet: &DiskFleet, faults: Value) {
    fleet.fault_all(faults.clone()).await;
    fleet.fault_storage_nodes(faults).await;
}

#[track_caller]
fn assert_same_from_disk(reply: &Reply, original: &Reply) {
    assert_same_hit(reply, original, "disk");
}

#[track_caller]
fn assert_same_hit(reply: &Reply, original: &Reply, source: &str) {
    assert_eq!(
        (reply.header("x-source"), reply.header("x-cache")),
        (source, "HIT"),
        "{:?}",
        reply.headers
    );
    assert!(reply.complete && reply.status == original.status && reply.body == original.body);
    for name in [
        "etag",
        "cache-control",
        "content-type",
        "content-length",
        "content-language",
        "content-disposition",
        "x-quilt-patch-identifier",
    ] {
        assert_eq!(reply.header(name), original.header(name), "{name}");
        assert_ne!(reply.header(name), "", "{name}");
    }
}

#[tokio::test]
async fn files_of_small_and_large_quilts_survive_a_restart_until_they_are_purged() {
    let mut fleet = DiskFleet::start(small_memory).await;
    let files =
        vec![file("a.txt", "text/plain", "a".into()), file("b.txt", "text/plain", "b".into())];
    let (small, small_index) = fleet.store_built(files, |_, _| {}).await;
    let (large, index) = large_quilt(&fleet).await;
    let (css, film) = (index.find("app.css").unwrap(), format!("/cdn/{large}/film.mp4"));
    let paths = [
        format!("/cdn/{small}/a.txt"),
        format!("/cdn/{}", small_index.find("b.txt").unwrap().id(small)),
        format!("/cdn/{}", css.id(large)),
        format!("/cdn/{large}/map.bin"),
        film.clone(),
    ];
    let mut originals = Vec::new();
    for path in &paths[..2] {
        originals.push(fleet.get(path).await);
    }
    fleet.wait_until_written(0, 1).await;
    assert_eq!(fleet.metric("wcdn_disk_records", "").await, 1.0, "a small quilt is stored once");
    // The response that follows has some columns on disk, and fetches the others.
    let tail = fleet.client.range(&fleet.edge(0, &film), "bytes=-1000000").await;
    assert!(tail.body == bytes(2, FILM).slice(FILM - 1_000_000..));
    fleet.wait_until_written(0, 3).await;
    for path in &paths[2..] {
        originals.push(fleet.get(path).await);
    }
    assert!(originals[4].body == bytes(2, FILM));
    // The first file brings the small quilt into memory.
    let sources = |tier: &'static str| [tier, "memory", tier, tier, tier];
    let seen: Vec<_> = originals.iter().map(|reply| reply.header("x-source")).collect();
    assert_eq!(seen, sources("walrus"));

    fleet.restart(0, |_| {}).await;
    fault_origins(&fleet, json!({"status": 500})).await;
    let fetches = (fleet.fetches(&small).await, fleet.fetches(&large).await);
    for (name, seed, length) in [("film.mp4", 2, FILM), ("map.bin", 3, 700_000)] {
        let before = fleet.metric("wcdn_disk_read_bytes_total", "").await;
        let url = fleet.edge(0, &format!("/cdn/{large}/{name}"));
        let part = fleet.client.range(&url, "bytes=600000-600099").await;
        assert_eq!((part.status.as_u16(), part.header("x-source")), (206, "disk"));
        assert_eq!(part.body, bytes(seed, length).slice(600_000..600_100));
        let read = fleet.metric("wcdn_disk_read_bytes_total", "").await - before;
        assert!(read < 300_000.0, "{read} bytes were read for a short range of {name}");
    }
    for ((path, original), source) in paths.iter().zip(&originals).zip(sources("disk")) {
        assert_same_hit(&fleet.get(path).await, original, source);
    }
    assert_eq!(fleet.get(&paths[3]).await.header("x-source"), "memory");
    assert_eq!((fleet.fetches(&small).await, fleet.fetches(&large).await), fetches);
    assert_eq!(fleet.metric("wcdn_storage_node_failures_total", "").await, 0.0);

    fault_origins(&fleet, json!({})).await;
    let other_end = QuiltPatchId::new(large, css.start, css.end + 1).unwrap();
    assert_eq!(fleet.get(&format!("/cdn/{other_end}")).await.status, StatusCode::NOT_FOUND);
    fleet.operator().purge(&[small, large]).await;
    assert_eq!(fleet.metric("wcdn_disk_records", "").await, 0.0);
    assert_eq!(fleet.get(&film).await.header("x-source"), "walrus");
    fleet.stop().await;
}

#[tokio::test]
async fn a_miss_in_an_expired_quilt_does_not_hide_its_files_on_disk() {
    let mut fleet = DiskFleet::start(small_memory).await;
    let (quilt, index) = large_quilt(&fleet).await;
    let path = |name| format!("/cdn/{}", index.find(name).unwrap().id(quilt));
    let original = fleet.get(&path("app.css")).await;
    // The index and the file.
    fleet.wait_until_written(0, 2).await;
    fleet.restart(0, |_| {}).await;
    fleet.cluster.standin().unwrap().chain.change(|state| state.epoch += 60);

    assert_eq!(fleet.get(&path("map.bin")).await.status, StatusCode::NOT_FOUND);
    assert_same_from_disk(&fleet.get(&path("app.css")).await, &original);
    fleet.stop().await;
}

#[tokio::test]
async fn files_are_read_out_of_a_large_quilt_that_is_on_disk() {
    let mut fleet = DiskFleet::start(|topology| {
        topology.regions = 2;
        small_memory(topology);
        topology.encoding = sliceable_encoding();
    })
    .await;
    let (quilt, _) = large_quilt(&fleet).await;
    assert!(fleet.get(&format!("/cdn/{quilt}")).await.complete);
    // A viewer has the last slice before its fill has queued it for the disk.
    let has_ended = async || fleet.metric_of(0, "wcdn_fills_in_flight", "").await == 0.0;
    eventually("the fills have ended", has_ended).await;
    fleet.wait_until_written(0, 1).await;
    fleet.restart(0, |_| {}).await;
    let paths = ["app.css", "film.mp4", "map.bin"].map(|name| format!("/cdn/{quilt}/{name}"));
    let mut originals = Vec::new();
    for path in &paths {
        originals.push(fleet.client.get(&fleet.edge(1, path)).await);
    }
    fault_origins(&fleet, json!({"status": 500})).await;
    for (path, original) in paths.iter().zip(&originals) {
        assert_same_from_disk(&fleet.get(path).await, original);
    }
    let part = fleet.client.range(&fleet.edge(0, &paths[1]), "bytes=2999990-3200000").await;
    assert!(part.complete && part.body == bytes(2, FILM).slice(2_999_990..=3_200_000));
    fleet.stop().await;
}

#[tokio::test]
async fn files_come_from_a_peers_disk_while_walrus_is_down() {
    let mut fleet = DiskFleet::start(|topology| {
        small_memory(topology);
        region::reading_through_each_other(topology);
        topology.encoding = sliceable_encoding();
    })
    .await;
    region::know_each_other(&fleet).await;
    let (large, _) = large_quilt(&fleet).await;
    let files = vec![file("a.bin", "image/png", bytes(4, 1_100_000))];
    let (small, _) = fleet.store_built(files, |_, _| {}).await;
    let owner = region::owners(&small)[0];
    let url = fleet.edge(owner, &format!("/cdn/{small}"));
    assert!(fleet.client.get(&url).await.complete);
    // After a restart, the only copy of the small quilt is on its owner's disk.
    fleet.wait_until_written(owner, 2).await;
    fleet.restart(owner, |_| {}).await;
    region::know_each_other(&fleet).await;
    fleet.operator().hold(&[large]).await;
    fault_origins(&fleet, json!({"status": 500})).await;

    for (quilt, name, content) in [
        (large, "app.css", bytes(1, 2_000)),
        (large, "film.mp4", bytes(2, FILM)),
        (small, "a.bin", bytes(4, 1_100_000)),
    ] {
        let edge = region::owners(&quilt)[2];
        let before = fleet.metric_of(edge, "wcdn_peer_bytes_total", "").await;
        let reply = fleet.client.get(&fleet.edge(edge, &format!("/cdn/{quilt}/{name}"))).await;
        assert!(reply.complete && reply.body == content, "{name}: {:?}", reply.headers);
        assert_eq!(reply.header("x-source"), "peer", "{name}");
        assert_eq!(reply.header("content-language"), "de", "{name}");
        let moved = fleet.metric_of(edge, "wcdn_peer_bytes_total", "").await - before;
        assert!(moved < (content.len() + 2_000) as f64, "{moved} bytes for {name}");
    }
    fleet.stop().await;
}
