use wcdn_types::removal_slot;

use super::*;
use crate::WriteError;

fn is_zero(image: &[u8], start: u64, len: u64) -> bool {
    image[start as usize..][..len as usize] == vec![0; len as usize]
}

#[tokio::test]
async fn purged_records_are_erased_before_the_checkpoint_raises_tokens() {
    let disk = Disk::new();
    let store = disk.open().await;
    put(&store, 0..3, 1000).await;
    put(&store, 3..10, 300_000).await;
    let erased =
        [(1, 1000), (4, 300_000), (9, 300_000)].map(|(n, len)| (n, location(&store, n), len));
    for (n, ..) in erased {
        disk.purge(&store, n, n + 1);
        assert!(!store.contains(key(n), 0..0));
    }
    until(|| store.shared().catalog.lock().checkpoint == at(10)).await;
    let image = disk.image();
    assert!(erased.iter().all(|&(_, start, len)| is_zero(&image, start, len + 92)));
    assert_eq!(store.write_pinned(write(1, 1000)).await, Err(WriteError::Removed));

    let store = disk.restart(store).await;
    assert_eq!(store.stats().records, 7);
    store.remove(&key(0).id, at(10));
    store.remove_slots(1, vec![(removal_slot(&key(0).id), 10), (removal_slot(&key(3).id), 11)]);
    store.remove_all(at(10));
    assert_eq!(store.read(key(0), 0..1).await.unwrap().token, at(10));
    assert!(has(&store, 2, 1000).await && has(&store, 5, 300_000).await);
    assert!(!store.contains(key(3), 0..0));
}

#[tokio::test]
async fn removals_before_loading_are_buffered() {
    let disk = Disk::new();
    let first = disk.open().await;
    put(&first, 0..7, 100).await;
    disk.apply(Some(at(5)));
    let second = disk.start();
    second.remove(&key(0).id, at(5));
    second.remove(&key(1).id, at(6));
    second.remove_slots(1, vec![(removal_slot(&key(2).id), 5), (removal_slot(&key(3).id), 6)]);
    second.discard(key(4));
    // These overflow the exact buffer, so the next removal is buffered by slot.
    (0..1 << 16).for_each(|_| second.remove(&BlobId::from_bytes([0; 32]), at(7)));
    second.remove(&key(5).id, at(8));
    first.close().await;
    until(|| second.state() == State::Ready).await;
    let kept: Vec<u64> = (0..7).filter(|n| second.contains(key(*n), 0..100)).collect();
    assert_eq!(kept, [0, 2, 6]);
}

#[tokio::test]
async fn discard_removes_one_object_and_its_queued_writes() {
    let disk = Disk::new();
    let store = disk.open().await;
    let sibling = Key { object: 1, ..key(1) };
    assert!(store.write(Write { key: sibling, ..write(1, 100) }));
    put(&store, [1], 100).await;
    let gate = disk.edge.gate.lock().await;
    assert!(store.write(write(1, 200)));
    store.discard(key(1));
    assert!(store.first_offset(key(1)).is_none() && store.write(write(1, 50)));
    drop(gate);
    let store = disk.restart(store).await;
    assert!(store.record_end(key(1), 0) == Some(50) && store.contains(sibling, 0..100));
}

#[tokio::test]
async fn removing_everything_keeps_later_writes_and_zeroes_old_segments() {
    let disk = Disk::new();
    let store = disk.open().await;
    put(&store, 0..10, 300_000).await;
    let last = location(&store, 9);
    store.remove_all(at(2));
    assert_eq!(store.stats().records, 0);
    store.write_pinned(Write { token: at(2), ..write(10, 100) }).await.unwrap();
    until(|| is_zero(&disk.image(), 8192, last + 300_000 - 8192)).await;
    let store = disk.restart(store).await;
    assert!(store.stats().records == 1 && has(&store, 10, 100).await);
}

#[tokio::test]
async fn a_rolled_back_or_replaced_log_discards_everything() {
    let disk = Disk::new();
    disk.apply(Some(at(10)));
    let store = disk.open().await;
    put(&store, [1], 100).await;
    store.close().await;
    for position in [at(9), Position { epoch: 2, seq: 99 }, Position { epoch: 0, seq: 99 }] {
        let copy = disk.with_image(&disk.image());
        copy.apply(None);
        let store = copy.open().await;
        assert!(has(&store, 1, 100).await);
        // The edge cannot tell yet whether a removal before the checkpoint covers this token.
        assert_eq!(store.write_pinned(write(2, 1)).await, Err(WriteError::Unavailable));
        copy.apply(Some(position));
        assert!(store.read(key(1), 0..1).await.is_none_or(|chunk| chunk.token < position));
        until(|| store.stats().records == 0).await;
        store.close().await;
        copy.apply(None);
        assert_eq!(copy.open().await.stats().records, 0);
    }
}

#[tokio::test]
async fn a_new_epoch_keeps_content_that_is_already_in_it() {
    let disk = Disk::new();
    disk.apply(None);
    let store = disk.open().await;
    put(&store, [1], 100).await;
    store.remove_slots(1, Vec::new());
    disk.apply(Some(at(1)));
    let store = disk.restart(store).await;
    assert!(has(&store, 1, 100).await);

    let token = Position { epoch: 2, seq: 1 };
    store.remove_slots(2, Vec::new());
    store.write_pinned(Write { token, ..write(2, 100) }).await.unwrap();
    store.remove_slots(2, Vec::new());
    disk.apply(Some(token));
    let store = disk.restart(store).await;
    assert!(!has(&store, 1, 100).await && has(&store, 2, 100).await);
}

/// Returns a store with object 1 and a checkpoint at 10, whose edge restarted at position 5.
async fn lagging_store(disk: &Disk) -> Store {
    disk.apply(Some(at(10)));
    let store = disk.open().await;
    put(&store, [1], 100).await;
    store.close().await;
    *disk.edge.is_lagging.lock() = true;
    disk.apply(Some(at(5)));
    disk.open().await
}

#[tokio::test]
async fn a_lagging_edge_keeps_its_records_and_its_checkpoint() {
    let disk = Disk::new();
    let store = lagging_store(&disk).await;
    assert!(!has(&store, 1, 100).await);
    assert_eq!(store.write_pinned(write(2, 1)).await, Err(WriteError::Unavailable));
    let store = disk.restart(store).await;
    assert_eq!(store.shared().catalog.lock().checkpoint, at(10));

    disk.apply(Some(at(10)));
    assert!(has(&store, 1, 100).await);
    assert_eq!(store.write_pinned(write(2, 1)).await, Ok(()));
}

#[tokio::test]
async fn a_rollback_that_is_confirmed_after_loading_discards_everything() {
    let disk = Disk::new();
    let store = lagging_store(&disk).await;
    assert_eq!(store.stats().records, 1);
    *disk.edge.is_lagging.lock() = false;
    until(|| store.shared().catalog.lock().checkpoint == at(5)).await;
    assert_eq!(disk.restart(store).await.stats().records, 0);
}

#[tokio::test]
async fn a_carry_over_keeps_all_but_the_removed_records_of_both_epochs() {
    for is_loading in [false, true] {
        let disk = Disk::new();
        let first = disk.open().await;
        put(&first, 0..3, 100).await;
        let store = if is_loading { disk.start() } else { first.clone() };
        store.remove_slots(1, vec![(removal_slot(&key(1).id), 2)]);
        store.carry_over(1, 2);
        store.remove_slots(2, vec![(removal_slot(&key(2).id), 1)]);
        if is_loading {
            first.close().await;
            until(|| store.state() == State::Ready).await;
        }
        assert_eq!(store.read(key(0), 0..1).await.unwrap().token, Position { epoch: 2, seq: 0 });

        disk.apply(Some(Position { epoch: 2, seq: 1 }));
        let store = disk.restart(store).await;
        assert!(store.stats().records == 1 && has(&store, 0, 100).await);
        store.carry_over(3, 4);
        assert_eq!(store.stats().records, 0, "the store missed the removals of epoch 3");
    }
}
