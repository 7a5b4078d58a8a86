//! Both places keep the same promises.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use tokio::time::timeout;
use wcdn_config::Uploads;
use wcdn_proto::ByteSize;
use wcdn_store::uploads::Upload;

use super::*;
use crate::{
    fixtures::{begin, upload},
    refusal::Refusal,
    testing::{Backend, TestStore, on_both},
};

on_both!(
    appended_bytes_are_readable_until_removed,
    unacknowledged_bytes_are_truncated_and_rewritten,
    spool_enforces_its_limit_and_removal_frees_space,
    opened_entry_contains_all_appended_bytes,
);

pub(super) async fn spool(on: Backend, most: u64) -> (TestStore, Spool) {
    let (fresh, store) = on.store().await;
    let config = Uploads { max_spool: ByteSize::new(most), ..Uploads::default() };
    let spool = Spool::open(&config, &fresh.location, &store).await.unwrap();
    (fresh, spool)
}

pub(super) async fn all(spool: &Spool, name: &str) -> Vec<u8> {
    let mut all = Vec::new();
    loop {
        let bytes = spool.read(name, all.len() as u64, 3).await.unwrap();
        if bytes.is_empty() {
            return all;
        }
        all.extend_from_slice(&bytes);
    }
}

async fn appended_bytes_are_readable_until_removed(on: Backend) {
    let (_fresh, spool) = spool(on, 100).await;
    let (one, two) = (Spool::new_entry_name(), Spool::new_entry_name());
    spool.append(&one, 0, "some ".into()).await.unwrap();
    spool.append(&two, 0, Bytes::new()).await.unwrap();
    spool.append(&one, 5, "words".into()).await.unwrap();
    spool.sync(&one).await.unwrap();
    spool.sync(&two).await.unwrap();
    assert_eq!(all(&spool, &one).await, b"some words");
    assert_eq!(all(&spool, &two).await, b"");
    assert!(spool.list_orphans(0).await.unwrap().is_empty());
    assert!(spool.list_orphans(u64::MAX >> 16).await.unwrap().contains(&one));
    for name in [&one, &two, &one] {
        spool.remove(name).await.unwrap();
    }
    assert!(spool.list_orphans(u64::MAX >> 16).await.unwrap().is_empty());
}

async fn unacknowledged_bytes_are_truncated_and_rewritten(on: Backend) {
    let (_fresh, spool) = spool(on, 100).await;
    let (name, turn) = (Spool::new_entry_name(), begin(&spool.store, &upload("one")).await);
    spool.append(&name, 0, "kept".into()).await.unwrap();
    spool.append(&name, 4, " and lost".into()).await.unwrap();
    assert_eq!(spool.truncate(&turn, &name, 4).await.unwrap(), 4);
    assert_eq!(all(&spool, &name).await, b"kept");
    spool.append(&name, 4, "!".into()).await.unwrap();
    assert_eq!(all(&spool, &name).await, b"kept!");
    spool.remove(&name).await.unwrap();
    assert_eq!(spool.truncate(&turn, &name, 5).await.unwrap(), 0, "there is no hole instead");
}

async fn spool_enforces_its_limit_and_removal_frees_space(on: Backend) {
    let (_fresh, spool) = spool(on, 10).await;
    let (one, two) = (Spool::new_entry_name(), Spool::new_entry_name());
    spool.append(&one, 0, "12345678".into()).await.unwrap();
    assert_eq!(spool.free_bytes().await.unwrap(), 2);
    let full = spool.append(&two, 0, "123".into()).await;
    assert!(matches!(full, Err(SpoolError::Full)), "{full:?}");
    spool.append(&two, 0, "12".into()).await.unwrap();
    if let Backend::Sqlite = on {
        spool.remove(&one).await.unwrap();
        spool.append(&two, 2, "345".into()).await.unwrap();
    }
}

async fn opened_entry_contains_all_appended_bytes(on: Backend) {
    use std::os::unix::fs::FileExt as _;
    let (_fresh, spool) = spool(on, 1 << 20).await;
    let name = Spool::new_entry_name();
    let bytes: Vec<u8> = (0..=250).cycle().take(100_000).collect();
    for (n, part) in bytes.chunks(33_333).enumerate() {
        spool.append(&name, n as u64 * 33_333, Bytes::copy_from_slice(part)).await.unwrap();
    }
    let file = spool.open_entry(&name).await.unwrap();
    let mut read = vec![0; bytes.len()];
    file.read_exact_at(&mut read, 0).unwrap();
    assert!(read == bytes);
    assert_eq!(file.metadata().unwrap().len(), 100_000);
}

#[tokio::test]
async fn spool_is_private_and_needed_leftovers_count_toward_usage() {
    use std::os::unix::fs::PermissionsExt as _;
    let (fresh, first) = spool(Backend::Sqlite, 10).await;
    let (name, left) = (Spool::new_entry_name(), Spool::new_entry_name());
    begin(&first.store, &Upload { spool: name.clone(), received: 6, ..upload("one") }).await;
    first.append(&name, 0, "123456".into()).await.unwrap();
    first.append(&left, 0, "1234".into()).await.unwrap();
    let mut folder = fresh.path().into_os_string();
    folder.push(".spool");
    let folder = std::path::PathBuf::from(folder);
    for (path, mode) in [(folder.clone(), 0o700), (folder.join(&name), 0o600)] {
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, mode);
    }
    let config = Uploads { max_spool: ByteSize::new(10), ..Uploads::default() };
    let again = Spool::open(&config, &fresh.location, &first.store).await.unwrap();
    assert_eq!(again.free_bytes().await.unwrap(), 4);
    assert!(!folder.join(&left).exists());
    assert_eq!(all(&again, &name).await, b"123456");
}

#[tokio::test]
async fn disk_full_is_a_distinct_error_and_keeps_existing_data() {
    let (fresh, spool) = spool(Backend::Sqlite, 100).await;
    let (kept, lost) = (Spool::new_entry_name(), Spool::new_entry_name());
    spool.append(&kept, 0, "kept".into()).await.unwrap();
    let mut folder = fresh.path().into_os_string();
    folder.push(".spool");
    // Whoever writes to it is told what a disk without room says.
    std::os::unix::fs::symlink("/dev/full", std::path::Path::new(&folder).join(&lost)).unwrap();
    let full = spool.append(&lost, 0, "lost".into()).await;
    assert!(matches!(full, Err(SpoolError::DiskFull)), "{full:?}");
    assert_eq!(spool.free_bytes().await.unwrap(), 96, "what was not written takes no room");
    assert_eq!(all(&spool, &kept).await, b"kept");
}

#[tokio::test]
async fn append_beyond_the_end_of_an_entry_fails() {
    let (_fresh, spool) = spool(Backend::Sqlite, 10).await;
    let behind = spool.append(&Spool::new_entry_name(), 5, "words".into()).await;
    assert!(matches!(behind, Err(SpoolError::File(_))), "{behind:?}");
    assert_eq!(spool.free_bytes().await.unwrap(), 10);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn uploads_leave_connections_to_others() {
    let fresh = Backend::Postgres.fresh_with(|config| config.max_connections = 16).await;
    let store = fresh.open().await;
    let spool = Spool::open(&Uploads::default(), &fresh.location, &store).await.unwrap();
    assert_eq!(store.writer_pool_size(), 4);
    let mut hanging = store.write().await.unwrap();
    sqlx::query("LOCK TABLE spool IN EXCLUSIVE MODE").execute(&mut *hanging).await.unwrap();
    let name = Spool::new_entry_name();
    let uploads = (0..9).map(|n| spool.append(&name, n, Bytes::from_static(b"a")));
    let mut uploads = Box::pin(join_all(uploads));
    assert!(timeout(Duration::from_millis(300), uploads.as_mut()).await.is_err());
    let purge = timeout(Duration::from_secs(3), store.write()).await;
    drop(purge.expect("there is a connection").unwrap());
    hanging.rollback().await.unwrap();
    assert!(uploads.await.into_iter().all(|added| added.is_ok()));
}

#[test]
fn full_disk_is_not_reported_as_the_spool_limit() {
    for kind in [io::ErrorKind::StorageFull, io::ErrorKind::QuotaExceeded] {
        let refusal = Refusal::from(SpoolError::from(io::Error::from(kind)));
        assert_eq!((refusal.reason(), refusal.code()), ("UPLOADS_FULL", Refusal::SpoolFull.code()));
        let message = refusal.message();
        assert!(message.contains("disk space") && !message.contains("max_spool"), "{message}");
    }
}
