use super::*;
use crate::WriteError;

#[tokio::test]
async fn wrapping_around_evicts_the_oldest_records_but_keeps_those_being_read() {
    let disk = Disk::new();
    let store = disk.open().await;
    for round in 0..8 {
        put(&store, round * 25..(round + 1) * 25, 200_000).await;
        assert!(has(&store, 0, 200_000).await, "round {round}");
    }
    let records = store.stats().records;
    let store = disk.restart(store).await;
    assert_eq!(store.stats().records, records);
    for n in (1..130).chain(145..200) {
        assert_eq!(has(&store, n, 200_000).await, n >= 145, "object {n}");
    }
    assert_eq!(store.stats().corrupt_records, 0);
}

#[tokio::test]
async fn pins_survive_eviction_and_are_limited_to_their_share() {
    let disk = Disk::new();
    let store = disk.open().await;
    let len = |n: u64| [MIB, 3000, 600_000, 150_000][n as usize % 4];
    let mut pins = 0;
    let error = loop {
        disk.edge.pinned.lock().insert(key(pins).id);
        match store.write_pinned(write(pins, len(pins))).await {
            Ok(()) => pins += 1,
            Err(error) => break error,
        }
    };
    assert_eq!(error, WriteError::Full);
    assert!((7 * MIB..12 * MIB).contains(&store.stats().used_bytes));

    let store = disk.restart(store).await;
    put(&store, 100..110, MIB).await;
    assert!(disk.edge.lost.lock().is_empty());
    for n in 0..pins {
        assert!(has(&store, n, len(n)).await, "pin {n}");
    }
    disk.edge.pinned.lock().remove(&key(0).id);
    store.write_pinned(write(pins, len(pins))).await.unwrap();
}

#[tokio::test]
async fn a_read_follows_a_pin_that_eviction_moves() {
    let disk = Disk::new();
    let store = disk.open().await;
    disk.edge.pinned.lock().insert(key(0).id);
    store.write_pinned(write(0, 3000)).await.unwrap();
    let (resume, gate) = oneshot::channel();
    *disk.edge.read_gate.lock() = Some(gate);
    let read = store.read(key(0), 0..3000);
    until(|| disk.edge.read_gate.lock().is_none()).await;

    put(&store, 1..20, MIB).await;
    drop(resume);
    assert_eq!(read.await.expect("the pin is still stored").bytes, content(0, 3000));
    assert_eq!(store.stats().corrupt_records, 0);
}

#[tokio::test]
async fn pins_beyond_their_share_are_reported_as_lost() {
    let disk = Disk::new();
    let store = disk.open().await;
    disk.edge.pinned.lock().extend((0..20).map(|n| key(n).id));
    put(&store, 0..20, MIB).await;
    let lost = disk.edge.lost.lock().clone();
    assert!(!lost.is_empty());
    assert!((0..20).all(|n| store.contains(key(n), 0..MIB) != lost.contains(&key(n).id)));
}

#[tokio::test]
async fn the_index_stays_within_its_memory_limit() {
    let mut disk = Disk::new();
    disk.config.index_memory = 24_000;
    let store = disk.open().await;
    disk.edge.pinned.lock().insert(key(0).id);
    put(&store, 0..2500, 10).await;
    let stats = store.stats();
    assert!(stats.index_bytes <= 24_000 && (800..=1000).contains(&stats.records), "{stats:?}");
    assert!(has(&store, 0, 10).await && !has(&store, 1, 10).await);

    disk.config.index_memory = 6000;
    let store = disk.restart(store).await;
    put(&store, [2500], 10).await;
    assert!(store.stats().index_bytes <= 6000 && has(&store, 2499, 10).await);
}

#[tokio::test]
async fn the_rate_limit_drops_writes_and_delays_pins() {
    let mut disk = Disk::new();
    disk.config.write_rate = Some(1000);
    let store = disk.open().await;
    assert!(store.write(write(1, 100_000)) && !store.write(write(2, 1)));
    let pin = tokio::time::timeout(Duration::from_millis(50), store.write_pinned(write(3, 1)));
    assert!(pin.await.is_err());
    assert_eq!(store.stats().dropped_writes, 1);
}

#[tokio::test]
async fn a_full_queue_drops_writes_and_delays_pins() {
    let mut disk = Disk::new();
    disk.config.queue_bytes = 10_000;
    let store = disk.open().await;
    let gate = disk.edge.gate.lock().await;
    assert!(store.write(write(1, 50_000)) && store.write(write(1, 50_000)));
    assert!(!store.write(write(2, 1)) && store.stats().queued_bytes < 51_000);
    let (pinned, ()) = tokio::join!(biased; store.write_pinned(write(3, 1)), async { drop(gate) });
    assert!(pinned.is_ok() && has(&store, 3, 1).await && has(&store, 1, 50_000).await);
}

#[tokio::test]
async fn reserved_objects_survive_eviction_until_they_are_released() {
    let disk = Disk::new();
    let store = disk.open().await;
    for n in 0..2 {
        disk.edge.reserved.lock().insert(key(n));
        store.write_pinned(write(n, 3000)).await.unwrap();
    }
    let store = disk.restart(store).await;
    disk.edge.reserved.lock().remove(&key(1));
    put(&store, 100..120, MIB).await;
    assert!(has(&store, 0, 3000).await);
    assert!(!has(&store, 1, 3000).await);
    assert!(disk.edge.lost.lock().is_empty());
}
