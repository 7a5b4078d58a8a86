//! Hung, slow, failing and full disks.

use std::{process::Command, time::Duration};

use wcdn_dev::faulty_disk::{Fault, FaultyDisk};
use wcdn_proto::{ByteSize, Span, pb::admin::v1::PinState};
use wcdn_tests::{deploy::told, eventually};

use super::process::{Blob, DiskProcess};
use crate::support::volume::{enter_mount_namespace, mount_tmpfs};

/// Checks that the edge reports a failing disk, stays ready, and serves a blob from its origin and then from memory.
async fn assert_degraded(node: &DiskProcess, blob: &Blob) {
    node.assert_from_origin(blob).await;
    node.wait_for_state("failing").await;
    node.fleet.client.get_into_memory(&node.url(blob)).await;
    let readiness = node.fleet.client.get(&format!("{}/readyz", node.edge.admin_url)).await;
    assert!(readiness.status.is_success(), "{readiness:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn a_hung_slow_or_failing_disk_is_bypassed_until_it_recovers() {
    if !enter_mount_namespace(
        "disk::faults::a_hung_slow_or_failing_disk_is_bypassed_until_it_recovers",
    ) {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let disk = FaultyDisk::mount(directory.path()).unwrap();
    let node = DiskProcess::start(disk.path(), |it| it.cache.disk.timeout = Span::secs(2)).await;
    // The disk is dropped first, because the edge cannot be reaped while its I/O hangs.
    let (mut node, disk) = (node, disk);
    node.cache_file = directory.path().join("backing/cache.bin");
    node.wait_for_state("ready").await;
    let [at_startup, purged, blobs @ ..] = node.fill([9_000; 8]).await;

    node.edge.kill();
    disk.set(Fault::Hang);
    node.edge.start_again().await;
    assert_degraded(&node, &at_startup).await;
    node.fleet.operator().sees(1).await;
    node.fleet.operator().purge(&[purged.id]).await;
    disk.set(Fault::None);
    node.wait_for_state("ready").await;
    node.assert_from_origin(&purged).await;

    let faults = [
        (Fault::Hang, "wcdn_disk_timeouts_total"),
        (Fault::Slow(Duration::from_secs(5)), "wcdn_disk_timeouts_total"),
        (Fault::Error, "wcdn_disk_io_errors_total"),
    ];
    for ((fault, counter), pair) in faults.into_iter().zip(blobs.chunks(2)) {
        let before = node.edge.metric(counter, "").await;
        disk.set(fault);
        assert_degraded(&node, &pair[0]).await;
        assert!(node.edge.metric(counter, "").await > before, "{fault:?}");
        disk.set(Fault::None);
        node.wait_for_state("ready").await;
        node.assert_on_disk(&pair[1]).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn a_full_disk_is_bypassed_until_it_has_space() {
    if !enter_mount_namespace("disk::faults::a_full_disk_is_bypassed_until_it_has_space") {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    mount_tmpfs(directory.path(), "size=8m");
    let mut node = DiskProcess::start(directory.path(), |_| {}).await;
    assert_degraded(&node, &node.store(99, 9_000).await).await;
    eventually("the partial file is not left behind", || async {
        !node.cache_file.metadata().is_ok_and(|file| file.len() > 1 << 20)
    })
    .await;

    mount_tmpfs(directory.path(), "remount,size=40m");
    node.wait_for_state("ready").await;
    let [blob] = node.fill([9_000]).await;
    node.restart().await;
    node.assert_on_disk(&blob).await;

    drop(node);
    assert_eq!(told(Command::new("umount").arg(directory.path()).output().unwrap()), "");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn a_stored_pin_keeps_its_space_after_a_restart_on_a_slow_disk() {
    if !enter_mount_namespace(
        "disk::faults::a_stored_pin_keeps_its_space_after_a_restart_on_a_slow_disk",
    ) {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let disk = FaultyDisk::mount(directory.path()).unwrap();
    let node = DiskProcess::start(disk.path(), |it| it.cache.disk.size = ByteSize::mib(16)).await;
    // The disk is dropped first, because the edge cannot be reaped during slow I/O.
    let (mut node, disk) = (node, disk);
    node.wait_for_state("ready").await;
    let operator = node.fleet.operator();
    operator.sees(1).await;
    // Either blob fits, but not both.
    let stored = node.store(1, 4_000_000).await;
    let waiting = node.store(2, 3_000_000).await;
    operator.hold(&[stored.id]).await;
    // No slice of the second pin reaches the disk, so only the first has to wait for a read.
    node.edge.kill();
    operator.pin(&[waiting.id]).await;

    node.restart().await;
    disk.set(Fault::Slow(Duration::from_secs(1)));
    eventually("one pin is over the budget", || async {
        node.edge.metric("wcdn_pins", "over_budget").await == 1.0
    })
    .await;
    disk.set(Fault::None);
    operator.settled_pins(&[stored.id, waiting.id]).await;
    assert_eq!(operator.standing(&waiting.id).await.state(), PinState::OverBudget);
    node.assert_on_disk(&stored).await;
}
