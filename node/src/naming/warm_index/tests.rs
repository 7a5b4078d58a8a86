mod formats;

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

use tempfile::tempdir;
use wcdn_types::{
    ContentId, NameTarget, NamedFile, Span,
    pb::edge::v1::{self as edge, ListWarmChangesResponse as Page},
};

use super::{record::Record, *};

const VAULT: &str = "vlt_1";

pub(crate) fn disk_config(dir: &Path) -> DiskCache {
    DiskCache { path: dir.to_owned(), timeout: Span::secs(60), ..DiskCache::default() }
}

/// Returns a listing of the whole set in one page, with one blob.
pub(crate) fn listing(seq: u64, names: &[Name]) -> Page {
    Page { reset: true, blobs: vec![blob(VAULT, 1)], ..page(seq, names) }
}

pub(crate) async fn open_writer(index: &Arc<WarmIndex>) -> IndexWriter {
    let mut writer = IndexWriter::new(Arc::clone(index));
    writer.ensure_open().await.unwrap();
    writer
}

/// Copies the open file, as a killed process would leave it.
pub(crate) fn copy_file(from: &Path, to: &Path) {
    fs::copy(from.join(FILE_NAME), to.join(FILE_NAME)).unwrap();
}

fn at(seq: u64) -> Position {
    Position { epoch: 1, seq }
}

fn file(version: u32) -> NamedFile {
    let content = ContentId::Blob(BlobId::from_bytes([1; 32]));
    NamedFile { content, file: "fil_1".into(), version, media_type: "image/png".into() }
}

fn deleted(path: &str) -> Name {
    Name { key: NameKey::of_file(VAULT, path), leads_to: None }
}

fn name(path: &str, version: u32) -> Name {
    Name { leads_to: Some(NameTarget::File(file(version))), ..deleted(path) }
}

fn blob(vault: &str, number: u64) -> edge::WarmBlob {
    let id = number.to_be_bytes().repeat(4).into();
    edge::WarmBlob { id, vault: vault.to_owned(), size: 10, owner_key: 7, ..Default::default() }
}

fn page(seq: u64, names: &[Name]) -> Page {
    Page {
        position: Some(at(seq).into()),
        cursor: seq.to_string().into(),
        names: names.iter().map(Name::to_wire).collect(),
        ..Page::default()
    }
}

async fn open(dir: &Path, seq: u64) -> (Arc<WarmIndex>, IndexWriter) {
    let index = Arc::new(WarmIndex::new(&disk_config(dir), at(seq)));
    let writer = open_writer(&index).await;
    (index, writer)
}

/// Returns those of the names `a`, `b` and `c` that resolve.
async fn resolved(index: &WarmIndex) -> Vec<Name> {
    let mut names = Vec::new();
    for path in ["a", "b", "c"] {
        let found = index.find_names(vec![NameKey::of_file(VAULT, path)]).await;
        names.extend(found.iter().map(|wire| Name::from_wire(wire).unwrap()));
    }
    names
}

#[tokio::test]
async fn events_override_stored_names_until_the_feed_reaches_them() {
    let dir = tempdir().unwrap();
    let (index, mut writer) = open(dir.path(), 4).await;
    writer.apply(listing(4, &[name("a", 1), name("b", 1), name("c", 1)])).await.unwrap();
    let details = event::FileDetails { headers_digest: vec![1; 16].into(), ..Default::default() };
    let without_headers = Some(NameTarget::Detailed(Some(file(2)), details.into()));
    index.apply_event(&[name("a", 3), deleted("b")], at(6));
    index.apply_event(&[name("a", 2), Name { leads_to: without_headers, ..deleted("c") }], at(5));
    assert_eq!(resolved(&index).await, [name("a", 3)]);

    writer.apply(page(5, &[name("a", 2), name("c", 2)])).await.unwrap();
    assert_eq!(resolved(&index).await, [name("a", 3), name("c", 2)]);
    let removed_names = vec![deleted("b").to_wire().key];
    writer.apply(Page { removed_names, ..page(6, &[name("a", 3)]) }).await.unwrap();
    assert!(index.state.lock().overlay.is_empty());
    assert_eq!(writer.apply(page(5, &[name("b", 1)])).await, Err(IndexError::StalePage));
    assert_eq!(resolved(&index).await, [name("a", 3), name("c", 2)]);
}

#[tokio::test]
async fn names_wait_for_the_feed_after_a_snapshot_or_an_overflow() {
    let dir = tempdir().unwrap();
    let (index, mut writer) = open(dir.path(), 4).await;
    writer.apply(listing(4, &[name("a", 1)])).await.unwrap();
    index.mark_stale_before(at(9));
    writer.apply(Page { more: true, ..page(9, &[]) }).await.unwrap();
    assert!(resolved(&index).await.is_empty());
    writer.apply(page(9, &[])).await.unwrap();
    assert_eq!(resolved(&index).await, [name("a", 1)]);

    index.apply_event(&[deleted("a")], at(10));
    let burst: Vec<Name> = (0..overlay::MAX_NAMES).map(|n| deleted(&n.to_string())).collect();
    index.apply_event(&burst, at(11));
    assert!(index.state.lock().overlay.is_empty());
    assert!(resolved(&index).await.is_empty());
}

#[tokio::test]
async fn a_listing_in_a_new_epoch_survives_a_crash_and_removes_what_it_omits() {
    let dir = tempdir().unwrap();
    let (index, mut writer) = open(dir.path(), 4).await;
    writer.apply(listing(4, &[name("a", 1), name("b", 1)])).await.unwrap();
    let restored = Position { epoch: 2, seq: 1 };
    let position = Some(restored.into());
    index.mark_stale_before(restored);
    let first = Page { position, reset: true, more: true, ..page(1, &[name("a", 2)]) };
    writer.apply(first).await.unwrap();

    let crashed = tempdir().unwrap();
    copy_file(dir.path(), crashed.path());
    let index = Arc::new(WarmIndex::new(&disk_config(crashed.path()), restored));
    let mut writer = open_writer(&index).await;
    assert_eq!(index.cursor(), "1");
    assert!(index.has_vault(VAULT) && !index.is_complete());
    assert!(resolved(&index).await.is_empty());
    writer.apply(Page { position, ..page(1, &[]) }).await.unwrap();
    assert!(!index.has_vault(VAULT) && index.is_complete());
    assert_eq!(resolved(&index).await, [name("a", 2)]);
}

#[tokio::test]
async fn blobs_are_paged_by_vault_and_subscribers_receive_only_differences() {
    let dir = tempdir().unwrap();
    let (index, mut writer) = open(dir.path(), 4).await;
    let many = (0..=store::PAGE_RECORDS as u64).map(|number| blob(VAULT, number));
    let blobs = many.chain([blob("vlt_10", 1)]).collect();
    writer.apply(Page { blobs, ..listing(4, &[]) }).await.unwrap();
    assert_eq!(index.vaults().len(), 2);
    let mut after = None;
    for expected in [store::PAGE_RECORDS, 1, 0] {
        let blobs = index.blobs(VAULT, after).await.unwrap();
        assert_eq!(blobs.len(), expected);
        after = blobs.last().map(|blob| blob.id);
    }

    let mut changes = index.subscribe();
    let blobs = vec![blob(VAULT, 1), blob(VAULT, 5_000)];
    let removed_blobs = vec![blob("vlt_10", 1), blob("vlt_10", 2)];
    writer.apply(Page { blobs, removed_blobs, ..page(5, &[]) }).await.unwrap();
    let added = vec![WarmBlob::from_wire(&blob(VAULT, 5_000)).unwrap()].into();
    let removed = vec![WarmBlob::from_wire(&blob("vlt_10", 1)).unwrap()].into();
    assert_eq!(changes.try_recv().unwrap(), BlobChange::Page { added, removed });
    assert_eq!(index.vaults(), [WarmVault { id: VAULT.into(), owner_key: 7 }]);
    writer.apply(page(5, &[])).await.unwrap();
    assert!(changes.is_empty(), "an idle poll writes nothing");
}

#[tokio::test]
async fn the_file_is_created_on_demand_and_handed_to_the_next_process() {
    let dir = tempdir().unwrap();
    let (index, mut writer) = open(dir.path(), 4).await;
    writer.apply(Page { reset: true, ..page(4, &[]) }).await.unwrap();
    assert!(index.is_complete() && !index.path.exists());
    writer.apply(page(5, &[name("a", 1)])).await.unwrap();
    assert_eq!(fs::metadata(&index.path).unwrap().permissions().mode() & 0o777, 0o600);

    let next = Arc::new(WarmIndex::new(&disk_config(dir.path()), at(5)));
    let mut next_writer = IndexWriter::new(Arc::clone(&next));
    assert_eq!(next_writer.ensure_open().await, Err(IndexError::Locked));
    drop(writer.detach());
    next_writer.ensure_open().await.unwrap();
    assert_eq!(resolved(&next).await, [name("a", 1)]);
}

#[tokio::test]
async fn a_damaged_file_is_rebuilt() {
    let dir = tempdir().unwrap();
    let damages: [fn(&mut Vec<u8>); 3] =
        [|bytes| bytes.fill(7), |bytes| bytes[4_096..].fill(7), |bytes| bytes.truncate(5_000)];
    for damage in damages {
        let (index, mut writer) = open(dir.path(), 4).await;
        writer.apply(listing(4, &[name("a", 1)])).await.unwrap();
        assert_eq!(resolved(&index).await, [name("a", 1)]);
        drop(writer.detach());
        let mut bytes = fs::read(&index.path).unwrap();
        damage(&mut bytes);
        fs::write(&index.path, bytes).unwrap();
        writer.ensure_open().await.unwrap();
        assert!(index.cursor().is_empty() && !index.is_complete());
    }
}

#[tokio::test]
async fn a_replayed_event_without_headers_does_not_hide_the_stored_name() {
    let dir = tempdir().unwrap();
    let (_, mut writer) = open(dir.path(), 4).await;
    writer.apply(listing(5, &[name("a", 2)])).await.unwrap();
    drop(writer.detach());

    let (index, _writer) = open(dir.path(), 4).await;
    let details = event::FileDetails { headers_digest: vec![1; 16].into(), ..Default::default() };
    let leads_to = Some(NameTarget::Detailed(Some(file(2)), details.into()));
    index.apply_event(&[Name { leads_to, ..deleted("a") }], at(5));
    assert_eq!(resolved(&index).await, [name("a", 2)]);
    assert_eq!(index.export_page(Bytes::new(), at(5)).await.unwrap().names.len(), 1);
}

#[tokio::test]
async fn a_file_that_is_ahead_of_a_restored_log_is_listed_again() {
    let dir = tempdir().unwrap();
    let (_, mut writer) = open(dir.path(), 9).await;
    writer.apply(listing(9, &[name("a", 2), name("b", 1)])).await.unwrap();
    drop(writer.detach());

    let (index, mut writer) = open(dir.path(), 4).await;
    assert_eq!(writer.apply(page(4, &[])).await, Err(IndexError::StalePage));
    assert!(index.cursor().is_empty() && resolved(&index).await.is_empty());
    writer.apply(listing(4, &[name("a", 1)])).await.unwrap();
    assert_eq!(resolved(&index).await, [name("a", 1)]);
}

#[tokio::test]
async fn a_file_is_rebuilt_only_after_repeated_crashes_while_opening_it() {
    let dir = tempdir().unwrap();
    let (index, mut writer) = open(dir.path(), 4).await;
    writer.apply(listing(4, &[name("a", 1)])).await.unwrap();
    let marker = index.path.with_extension("opening");
    for crashes in [1, store::MAX_UNFINISHED_OPENS] {
        drop(writer.detach());
        fs::File::create(&marker).unwrap().set_len(crashes).unwrap();
        writer.ensure_open().await.unwrap();
        assert_eq!(index.path.exists(), crashes == 1);
        assert!(!marker.exists());
    }
}

#[test]
fn a_record_with_a_changed_key_or_value_is_rejected() {
    let mut value = Record { listing: 2, ..Record::default() }.to_value(b"a");
    assert!(Record::from_value(b"a", &value).is_some());
    assert!(Record::from_value(b"b", &value).is_none());
    value[1] ^= 1;
    assert!(Record::from_value(b"a", &value).is_none());
}

#[tokio::test]
async fn a_copy_from_a_peer_undoes_no_event_of_either_edge() {
    let peer_dir = tempdir().unwrap();
    let (peer, mut peer_writer) = open(peer_dir.path(), 4).await;
    assert!(peer.export_page(Bytes::new(), at(4)).await.is_none());
    peer_writer.apply(listing(4, &[name("a", 1), name("b", 1), name("c", 1)])).await.unwrap();

    let dir = tempdir().unwrap();
    let (index, mut writer) = open(dir.path(), 5).await;
    let lagging = index.import(&mut writer, |after, _| peer.export_page(after, at(4))).await;
    assert_eq!(lagging, Err(IndexError::StalePage));

    peer.apply_event(&[name("a", 2), deleted("b")], at(5));
    index.apply_event(&[deleted("c")], at(6));
    index.import(&mut writer, |after, _| peer.export_page(after, at(99))).await.unwrap();
    assert_eq!(resolved(&index).await, [name("a", 2)]);
    assert!(index.has_vault(VAULT) && index.is_complete() && index.cursor().is_empty());
}
