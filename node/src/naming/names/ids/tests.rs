use proptest::prelude::*;
use wcdn_types::pb::event::v1::{IdFile, IdKind};

use super::*;

fn at(seq: u64) -> Position {
    Position { epoch: 1, seq }
}

fn blob(n: u8) -> ContentId {
    ContentId::Blob(BlobId::from_bytes([n; 32]))
}

fn removal(id: ContentId, vault: &str) -> IdEntry {
    IdEntry { id: id.to_vec().into(), vault: vault.to_owned(), ..IdEntry::default() }
}

fn file(id: ContentId, vault: &str, created_at_ms: u64) -> IdEntry {
    let kind = IdKind::File.into();
    let file = IdFile { file: "fil_1".to_owned(), created_at_ms, kind, ..IdFile::default() };
    IdEntry { file: Some(file), ..removal(id, vault) }
}

fn mark(id: ContentId) -> IdEntry {
    IdEntry { first_stored: true, ..removal(id, "") }
}

/// Returns an index whose log snapshot is at position 1.
fn empty(entries: u64) -> IdIndex {
    let index = IdIndex::new(Some(ByteSize::new(entries * BYTES_PER_ENTRY)), Log::none());
    index.mark_stale_before(at(1));
    index
}

fn listed(entries: &[IdEntry]) -> IdIndex {
    let index = empty(100);
    assert!(index.insert_page(entries, at(1)));
    index.finish_listing(at(1));
    index
}

fn vaults(index: &IdIndex, id: ContentId) -> Vec<String> {
    index.find(&id).holders.iter().map(|holder| holder.vault.to_string()).collect()
}

fn is_complete(index: &IdIndex) -> bool {
    index.table.read().is_listed()
}

#[test]
fn the_earliest_vault_goes_first_and_a_mark_covers_every_patch() {
    let patch = |start| ContentId::Patch(QuiltPatchId::new(blob(1).blob(), start, 9).unwrap());
    let index = listed(&[file(patch(1), "late", 9), file(patch(1), "early", 3), mark(blob(1))]);
    assert_eq!(vaults(&index, patch(1)), ["early", "late"]);
    for id in [blob(1), patch(2)] {
        let found = index.find(&id);
        assert!(found.holders.is_empty() && found.is_first_stored, "{id}");
    }
    assert!(index.has_file_in(&blob(1).blob()));
    assert!(!index.has_file_in(&blob(0).blob()) && !index.find(&blob(0)).is_first_stored);
}

#[test]
fn neither_a_late_event_nor_an_old_page_undoes_a_removal() {
    let index = empty(100);
    index.apply_event(&[removal(blob(1), "a")], at(5));
    index.apply_event(&[file(blob(1), "a", 1)], at(4));
    assert!(index.insert_page(&[file(blob(1), "a", 1)], at(3)));
    assert!(vaults(&index, blob(1)).is_empty());

    index.table.write().settle(at(5));
    index.apply_event(&[file(blob(1), "a", 1)], at(4));
    assert!(!index.insert_page(&[file(blob(1), "a", 1)], at(3)));
    assert!(vaults(&index, blob(1)).is_empty());
}

#[test]
fn a_gap_disables_files_but_keeps_marks_until_the_next_listing() {
    let index = listed(&[file(blob(1), "a", 1), mark(blob(1))]);
    index.mark_stale_before(at(7));
    assert!(index.needs_listing() && !index.has_settled());
    let found = index.find(&blob(1));
    assert!(found.holders.is_empty() && found.is_first_stored);

    index.finish_listing(at(6));
    assert!(!is_complete(&index), "that listing started before the gap");
    assert!(index.insert_page(&[file(blob(2), "a", 1)], at(8)));
    index.finish_listing(at(8));
    assert!(is_complete(&index) && !index.find(&blob(1)).is_first_stored);
}

#[test]
fn a_checkpoint_from_before_the_journal_keeps_only_its_marks() {
    let bytes = listed(&[file(blob(1), "a", 1), mark(blob(1))]).export();
    for (journal_start, expected) in [(at(1), 1), (at(2), 0)] {
        let restored = empty(100);
        restored.mark_stale_before(journal_start);
        restored.restore(&bytes, journal_start).unwrap();
        let found = restored.find(&blob(1));
        assert!(found.is_first_stored);
        assert_eq!(found.holders.len(), expected);
        assert_eq!(is_complete(&restored), expected == 1);
    }
}

fn full() -> IdIndex {
    let index = empty(1);
    assert!(index.insert_page(&[file(blob(1), "a", 1), mark(blob(1)), mark(blob(2))], at(1)));
    index.finish_listing(at(1));
    index
}

#[test]
fn a_full_index_knows_which_ids_need_a_lookup() {
    let index = full();
    assert!(index.is_full() && is_complete(&index) && !index.needs_listing());
    let looked_up = LookedUpIds::new(blob(2), &[mark(blob(2))], at(1));
    index.apply_event(&[removal(blob(1), "a"), mark(blob(3))], at(2));
    assert!(vaults(&index, blob(1)).is_empty() && index.find(&blob(1)).is_first_stored);
    assert_eq!([1, 2, 3, 4].map(|n| index.find(&blob(n)).is_partial), [false, true, true, false]);

    assert!(index.is_current(&looked_up));
    index.apply_event(&[removal(blob(2), "a")], at(3));
    assert!(!index.is_current(&looked_up));
}

#[test]
fn a_full_index_is_usable_after_a_restart_and_recovers_with_more_memory() {
    let restored = empty(100);
    restored.restore(&full().export(), at(1)).unwrap();
    assert_eq!(vaults(&restored, blob(1)), ["a"]);
    assert!(restored.find(&blob(2)).is_partial && restored.needs_listing());

    assert!(restored.insert_page(&[file(blob(1), "a", 1), mark(blob(1)), mark(blob(2))], at(1)));
    restored.finish_listing(at(1));
    let found = restored.find(&blob(2));
    assert!(found.is_first_stored && !found.is_partial && !restored.is_full());
}

proptest! {
    #[test]
    fn any_bytes_load_without_a_panic(tail in proptest::collection::vec(any::<u8>(), 0..200)) {
        let mut bytes = listed(&[file(blob(1), "a", 1)]).export();
        bytes.extend(tail);
        let index = empty(100);
        index.import(&bytes, at(1));
        prop_assert!(index.has_file_in(&blob(1).blob()));
    }
}
