//! The disk cache across restarts and crashes.

use http::StatusCode;
use wcdn_proto::{BlobId, pb::admin::v1::PurgeRequest, removal_slot};
use wcdn_tests::eventually;

use super::{DiskFleet, cache_file, process::DiskProcess};

#[tokio::test(flavor = "multi_thread")]
async fn after_a_crash_purged_and_damaged_blobs_come_from_origins_and_the_rest_from_disk() {
    let directory = tempfile::tempdir().unwrap();
    let mut node = DiskProcess::start(directory.path(), |_| {}).await;
    node.wait_for_state("ready").await;
    let operator = node.fleet.operator();
    let [purged_earlier, purged, blocked, damaged, intact @ ..] =
        node.fill([9_000, 3_000_000, 9_000, 300_000, 1_024, 70_000, 1_500_000, 5_000_000]).await;

    // The edge confirms this purge before it has erased the record.
    operator.sees(1).await;
    operator.purge(&[purged_earlier.id]).await;
    node.edge.kill();
    operator.begin_purge(&[purged.id]).await;
    operator.begin_block(&[blocked.id]).await;
    cache_file::flip_bit(&node.cache_file, &damaged.body, 200_000);
    node.restart().await;

    let reply = node.fleet.client.get(&node.url(&blocked)).await;
    assert_eq!(reply.status, StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS);
    for blob in [&purged_earlier, &purged, &blocked] {
        eventually("removed content is erased", || async {
            !cache_file::holds(&node.cache_file, &blob.body)
        })
        .await;
    }
    for blob in [&purged_earlier, &purged, &damaged] {
        node.assert_from_origin(blob).await;
    }
    for blob in &intact {
        node.assert_on_disk(blob).await;
    }
    assert_eq!(node.edge.metric("wcdn_disk_corrupt_records_total", "").await, 1.0);

    node.edge.kill();
    let everything = PurgeRequest { all: true, ..PurgeRequest::default() };
    operator.commit(everything).await;
    node.restart().await;
    for blob in &intact {
        node.assert_from_origin(blob).await;
    }
}

/// Returns other IDs in the same removal slot. A long history of purges eventually touches every slot.
fn same_slot(id: &BlobId, round: u8) -> Vec<BlobId> {
    let other = |n| {
        let mut bytes = id.as_bytes().map(|byte| byte ^ round);
        bytes[..3].copy_from_slice(&id.as_bytes()[..3]);
        bytes[31] = n;
        let other = BlobId::from_bytes(bytes);
        assert_eq!(removal_slot(&other), removal_slot(id));
        other
    };
    (0..=u8::MAX).map(other).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn unrelated_purges_and_restarts_do_not_empty_the_disk() {
    let mut fleet = DiskFleet::start(|_| {}).await;
    let id = fleet.held_everywhere(0..1).await[0];
    fleet.wait_until_written(0, 1).await;
    for round in 1..=2 {
        fleet.operator().purge(&same_slot(&id, round)).await;
        fleet.restart(0, |_| {}).await;
        let reply = fleet.get(&format!("/cdn/{id}")).await;
        assert_eq!(reply.header("x-source"), "disk", "round {round}");
    }
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_edge_serves_without_the_disk_until_the_first_releases_it() {
    let mut fleet = DiskFleet::start(|it| it.regions = 2).await;
    let ids = fleet.held_everywhere(0..2).await;
    fleet.wait_until_written(0, 2).await;
    let directory = fleet.cache_file("us-west-1").parent().unwrap().to_owned();
    fleet.restart_edge(1, |config| config.cache.disk.path = directory).await;
    eventually("the disk is locked", || async {
        fleet.metric_of(1, "wcdn_disk_state", "locked").await == 1.0
    })
    .await;
    let reply = fleet.client.get(&fleet.edge(1, &format!("/cdn/{}", ids[0]))).await;
    assert!(reply.status == StatusCode::OK && reply.header("x-source") != "disk", "{reply:?}");

    fleet.restart_edge(0, |config| config.cache.disk = Default::default()).await;
    fleet.wait_until_ready(1).await;
    let reply = fleet.client.get(&fleet.edge(1, &format!("/cdn/{}", ids[1]))).await;
    assert_eq!(reply.header("x-source"), "disk");
    fleet.stop().await;
}
