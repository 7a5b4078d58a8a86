use std::os::unix::fs::PermissionsExt;

use super::*;
use crate::{MAX_METADATA, WriteError};

#[tokio::test]
async fn ranges_round_trip_across_a_restart() {
    let disk = Disk::new();
    let store = disk.start();
    let len = 2 * MIB + 70_000;
    let metadata = content(9, MAX_METADATA as u64);
    let far = Key { object: (1 << 24) - 1, ..key(1) };
    assert!(store.write(write(1, len)) && store.write(write(2, 0)));
    assert!(store.write(Write {
        key: far,
        offset: 1 << 33,
        metadata: metadata.clone(),
        ..write(3, MIB)
    }));
    let store = disk.restart(store).await;

    assert_eq!(disk.file().metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(store.stats().records, 5);
    assert!(store.contains(key(1), 0..len) && !store.contains(key(1), 0..len + 1));
    assert_eq!(
        [0, MIB, len].map(|at| store.record_end(key(1), at)),
        [Some(MIB), Some(2 * MIB), None]
    );
    for range in [0..MIB, 1..2, 65_535..65_537, MIB + 200_000..2 * MIB, len - 1..len, 7..7] {
        let chunk = store.read(key(1), range.clone()).await.unwrap();
        assert!(chunk.bytes == content(1, len)[range.start as usize..range.end as usize]);
        assert_eq!((chunk.metadata, chunk.token), ("1".into(), at(1)));
    }
    assert!(store.read(key(1), MIB - 1..MIB + 1).await.is_none());
    assert!(has(&store, 2, 0).await && store.record_end(key(2), 0) == Some(0));

    assert_eq!(store.first_offset(far), Some(1 << 33));
    let chunk = store.read(far, 1 << 33..(1 << 33) + MIB).await.unwrap();
    assert!(chunk.metadata == metadata && chunk.bytes == content(3, MIB));

    let before = store.stats().read_bytes;
    store.read(key(1), 500_000..500_001).await.unwrap();
    assert!(store.stats().read_bytes - before <= 76 << 10);
}

#[tokio::test]
async fn stored_ranges_are_skipped_and_contained_records_are_superseded() {
    let disk = Disk::new();
    let store = disk.open().await;
    put(&store, [1], 100).await;
    put(&store, [1], 1000).await;
    let first = location(&store, 1);
    put(&store, [1], 500).await;
    let store = disk.restart(store).await;
    assert_eq!((store.stats().records, location(&store, 1)), (1, first));
    assert!(has(&store, 1, 1000).await);
}

#[tokio::test]
async fn an_id_with_the_same_fingerprint_misses_without_evicting_the_record() {
    let disk = Disk::new();
    let store = disk.open().await;
    put(&store, [1], 100).await;
    let mut id = *key(1).id.as_bytes();
    id[31] ^= 1;
    assert!(store.read(Key { id: BlobId::from_bytes(id), object: 0 }, 0..100).await.is_none());
    assert!(has(&store, 1, 100).await);
}

#[tokio::test]
async fn writes_beyond_the_limits_of_the_format_are_rejected() {
    let disk = Disk::new();
    let store = disk.open().await;
    for write in [
        Write { key: Key { object: 1 << 24, ..key(1) }, ..write(1, 1) },
        Write { offset: u64::MAX, ..write(1, 1) },
        Write { metadata: content(1, MAX_METADATA as u64 + 1), ..write(1, 1) },
        Write { body: Box::new(vec![content(1, MIB + 1)]), ..write(1, 1) },
    ] {
        assert!(!store.write(write));
    }
    assert_eq!(store.stats().dropped_writes, 4);
}

#[tokio::test]
async fn a_locked_file_is_loaded_once_it_is_free() {
    let disk = Disk::new();
    let first = disk.open().await;
    put(&first, [1], 100).await;
    let second = disk.start();
    second.loaded().await;
    assert_eq!(second.state(), State::Locked);
    assert!(!second.write(write(2, 1)) && !has(&second, 1, 100).await);
    assert_eq!(second.write_pinned(write(2, 1)).await, Err(WriteError::Unavailable));
    drop(first);
    until(|| second.state() == State::Ready).await;
    assert!(has(&second, 1, 100).await);
}

#[tokio::test]
async fn a_size_that_cannot_be_allocated_is_reported_and_leaves_an_empty_file() {
    for (size, reason) in [(64 << 40, "not enough space"), (MIB, "must be 16 MiB")] {
        let mut disk = Disk::new();
        disk.config.size = size;
        let store = disk.start();
        store.loaded().await;
        let stats = store.stats();
        assert!(stats.state == State::Failing && stats.error.unwrap().contains(reason));
        let mut files = fs::read_dir(disk.directory.path()).unwrap();
        assert!(files.all(|file| file.unwrap().metadata().unwrap().len() == 0));
    }
}

#[tokio::test]
async fn an_io_error_opens_the_breaker_and_a_probe_closes_it() {
    let disk = Disk::new();
    let store = disk.open().await;
    put(&store, [1], 100).await;
    disk.file().set_len(8192).unwrap();
    assert!(!has(&store, 1, 100).await);
    assert_eq!(store.state(), State::Failing);
    until(|| store.state() == State::Ready).await;
    put(&store, [2], 100).await;
    assert!(has(&store, 2, 100).await && store.stats().io_errors > 0);
}

#[tokio::test]
async fn a_hang_opens_the_breaker_and_frees_the_queue_while_the_writer_is_stuck() {
    let mut disk = Disk::new();
    disk.config.timeout = Duration::from_millis(300);
    let store = disk.start();
    until(|| store.state() == State::Ready).await;
    let gate = disk.edge.gate.lock().await;
    let body = content(1, 100);
    until(|| store.write(Write { body: Box::new(vec![body.clone()]), ..write(1, 0) })).await;

    let (release, hang) = std::sync::mpsc::channel::<()>();
    let health = Arc::clone(&store.shared().health);
    std::thread::spawn(move || health.run("read", || Ok(hang.recv())));
    until(|| store.state() == State::Failing && body.is_unique()).await;
    assert!(store.stats().timeouts > 0 && store.stats().queued_bytes == 0);
    assert!(!store.write(write(2, 1)));
    drop((release, gate));
    until(|| store.state() == State::Ready).await;
}
