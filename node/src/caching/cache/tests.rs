use std::time::SystemTime;

use bytes::Bytes;
use wcdn_types::{ByteSize, ContentId, QuiltPatchId};

use super::*;
use crate::{
    content::{etag, media_type::MediaType},
    entry::{Level, Part, Record, cost},
};

const ENTRY: u64 = 100_000;

fn cache() -> Cache {
    let memory = ByteSize::mib(16);
    Cache::new(&config::Cache { memory, ..Default::default() }, true, Log::none())
}

fn admit(cache: &Cache, n: u8) -> Option<Arc<Entry>> {
    let id = BlobId::from_bytes([n; 32]);
    let record = Record {
        length: ENTRY,
        total: ENTRY,
        media: MediaType::OCTET_STREAM,
        level: Level::Full,
        digest: blake3::hash(&[]),
        token: Position::ORIGIN,
        inserted: SystemTime::now(),
    };
    let held = cache.reserve(cost(ENTRY))?;
    let body = Bytes::from(vec![n; 100_000]);
    let entry = Arc::new(Entry::new(record, etag::etag(&id), vec![body], held));
    cache.admit(Key { id, part: Part::Whole }, Arc::clone(&entry));
    Some(entry)
}

#[test]
fn full_cache_evicts_to_fit_a_large_fill() {
    let cache = cache();
    (0..=255).for_each(|n| drop(admit(&cache, n)));
    assert!(cache.budget().used() > 8 << 20, "the cache is full");
    let room = cache.reserve(14 << 20);
    assert!(room.is_some(), "{} bytes are held", cache.budget().used());
}

#[test]
fn cache_uses_the_whole_budget_and_evicts_only_as_much_as_needed() {
    let cache = cache();
    let most = (16 << 20) / cost(ENTRY);
    for n in 0..=255 {
        assert!(admit(&cache, n).is_some());
        let held = most.min(u64::from(n) + 1);
        assert_eq!(cache.memory().entries(), held);
        assert_eq!(cache.budget().used(), held * cost(ENTRY));
    }
    let room = cache.reserve(10 * cost(ENTRY)).unwrap();
    assert_eq!(cache.memory().entries(), most - 10);
    drop(room);
    let all = cache.budget().limit();
    let room = cache.reserve(1 << 20).unwrap();
    let entries = cache.memory().entries();
    assert!(cache.reserve(all - room.bytes() + 1).is_none());
    assert_eq!(cache.memory().entries(), entries, "what nothing could fulfil costs nothing");
    assert!(cache.reserve(all - room.bytes()).is_some());
    assert_eq!(cache.memory().entries(), 0);
}

#[test]
fn sendfile_copies_of_hot_entries_have_a_bounded_share_of_memory() {
    let cache = cache();
    let file = |n| {
        let entry = admit(&cache, n).unwrap();
        (0..3).find_map(|_| entry.file(&cache, 0).map(|_| Arc::clone(&entry)))
    };
    let mut with_one: Vec<_> = (0..10).map_while(file).collect();
    assert_eq!(with_one.len(), 4, "of 2 MiB, each takes half a MiB");
    assert_eq!(cache.budget().used(), 5 * cost(ENTRY) + 4 * ENTRY);
    let gone = with_one.pop().unwrap();
    cache.remove(&Key { id: BlobId::from_bytes([3; 32]), part: Part::Whole });
    drop(gone);
    assert!(file(11).is_some(), "the file goes with its entry");
}

#[test]
fn impossible_reservation_evicts_nothing_while_entries_are_being_sent() {
    let cache = cache();
    let sending: Vec<_> = (0..80).filter_map(|n| admit(&cache, n)).collect();
    (80..=255).for_each(|n| drop(admit(&cache, n)));
    let entries = cache.memory().entries();
    let idle = (entries - 80) * cost(ENTRY) + cache.budget().free();
    assert!(cache.reserve(idle + 1).is_none());
    assert_eq!(cache.memory().entries(), entries);
    assert!(cache.reserve(idle).is_some());
    assert_eq!(cache.memory().entries(), sending.len() as u64);
}

#[test]
fn entries_being_sent_still_count_toward_the_limit() {
    let cache = cache();
    let sending: Vec<_> = (0..=255).filter_map(|n| admit(&cache, n)).collect();
    assert!(cache.budget().used() <= 16 << 20);
    assert_eq!(sending.len() as u64, (16 << 20) / cost(ENTRY));
    assert!(cache.reserve(8 << 20).is_none(), "nothing can be evicted that is being sent");
    drop(sending);
    assert!(cache.reserve(8 << 20).is_some());
}

#[test]
fn optional_work_stops_first_then_bulk_work_and_small_responses_last() {
    const MIB: u64 = 1 << 20;
    let cache = cache();
    let mut held = Vec::new();
    while cache.has_spare_memory(MIB) {
        held.push(cache.reserve_bulk(MIB).unwrap());
    }
    assert_eq!(held.len(), 10);
    held.extend(std::iter::from_fn(|| cache.reserve_bulk(MIB)));
    assert_eq!(held.len(), 12);
    assert!(!cache.can_reserve_bulk(MIB));
    assert!(cache.reserve_by_size(2 * MIB).is_none());
    held.extend(std::iter::from_fn(|| cache.reserve_by_size(MIB)));
    assert_eq!(held.len(), 16);
}

#[test]
fn idle_entries_count_as_headroom_and_stay_cached() {
    let cache = cache();
    (0..=255).for_each(|n| drop(admit(&cache, n)));
    assert!(cache.has_spare_memory(1 << 20));
    let held: Vec<_> = std::iter::from_fn(|| cache.reserve_bulk(1 << 20)).collect();
    assert_eq!(held.len(), 12);
    assert_eq!(cache.memory().entries(), (4 << 20) / cost(ENTRY));
}

#[test]
fn slice_too_large_to_leave_headroom_still_gets_memory() {
    assert!(cache().reserve_bulk(15 << 20).is_some());
}

#[test]
fn pending_and_decrypted_items_are_distinct_private_and_purged_with_their_blob() {
    let cache = cache();
    let id = BlobId::from_bytes([1; 32]);
    let entry = admit(&cache, 1).unwrap();
    cache.clear();
    let keys = [
        ItemKey::pending(id, None),
        ItemKey::pending(id, Some(0)),
        ItemKey::pending(id, Some(65_535)),
        ItemKey::pending(id, Some(65_536)),
        ItemKey::decrypted(&ContentId::Blob(id)),
        ItemKey::decrypted(&ContentId::Patch(QuiltPatchId::new(id, 1, 2).unwrap())),
    ];
    for key in keys {
        assert!(cache.get_item(&key).is_none(), "{key:?}");
        cache.admit_item(key, Arc::clone(&entry));
        assert!(cache.get_item(&key).is_some(), "{key:?}");
    }
    assert_eq!(cache.snapshot().count(), 0);
    assert_eq!(cache.some(1), [id]);

    cache.log().removed.remove(&[id], Position { seq: 1, ..Position::ORIGIN });
    assert!(cache.still_holds(&id) && cache.still_holds_any());
    assert!(cache.get_item(&keys[0]).is_none());
    assert_eq!(cache.remove_all_of(&id), 5);
    cache.admit_item(keys[1], entry);
    assert_eq!(cache.budget().used(), 0, "a read that began before the purge is not cached");
}
