//! Tests of `uploads.spool_dir`.

use std::{fs, path::Path, time::Duration};

use futures_util::future::join_all;
use tokio::time::{sleep, timeout};
use wcdn_config::Uploads;
use wcdn_proto::{BlobId, ByteSize};
use wcdn_store::{
    audit::author::Author,
    db::spool_files::IDENTITY_FILE,
    files::model::{FileName, NewVersion, ReceivedBlob},
    uploads::Upload,
};

use super::{tests::all, *};
use crate::{
    fixtures::{begin, seed, upload},
    testing::{Backend, StoreExt as _, TestStore, on_both},
};

on_both!(
    earlier_entries_stay_usable_after_the_switch,
    a_wrong_directory_fails_with_a_way_out,
    lost_entries_are_replaced_by_duplicates_or_marked_as_failed,
    concurrent_small_entries_are_written_whole_or_not_at_all,
);

const FAR_FUTURE_MS: u64 = u64::MAX >> 16;

async fn open(fresh: &TestStore, store: &Store, directory: Option<&Path>) -> io::Result<Spool> {
    let spool_dir = directory.map(Path::to_owned);
    let config = Uploads { max_spool: ByteSize::new(100), spool_dir, ..Uploads::default() };
    Spool::open(&config, &fresh.location, store).await
}

/// Opens two control planes' spools on one directory.
pub(super) async fn two_spools() -> (TestStore, Spool, Spool) {
    let (fresh, store) = Backend::Postgres.store().await;
    let directory = fresh.folder.path().join("shared");
    let start = || open(&fresh, &store, Some(&directory));
    let (one, two) = tokio::try_join!(start(), start()).unwrap();
    (fresh, one, two)
}

async fn earlier_entries_stay_usable_after_the_switch(on: Backend) {
    let (fresh, store) = on.store().await;
    let before = open(&fresh, &store, None).await.unwrap();
    let [old, new, joined] = [(); 3].map(|()| Spool::new_entry_name());
    let lease = begin(&store, &Upload { spool: old.clone(), received: 3, ..upload("one") }).await;
    before.append(&old, 0, "old".into()).await.unwrap();
    before.append(&old, 3, " lost".into()).await.unwrap();
    before.concatenate(&joined, &[(old.clone(), 2), (old.clone(), 4)]).await.unwrap();
    assert_eq!(all(&before, &joined).await, b"olold ");
    before.remove(&joined).await.unwrap();

    let directory = fresh.folder.path().join("elsewhere");
    let spool = open(&fresh, &store, Some(&directory)).await.unwrap();
    assert_eq!(spool.free_bytes().await.unwrap(), 92);
    assert_eq!(spool.truncate(&lease, &old, 3).await.unwrap(), 3);
    spool.append_with_lease(&lease, &old, 3, "er".into()).await.unwrap();
    spool.sync(&old).await.unwrap();
    assert_eq!(io::read_to_string(spool.open_entry(&old).await.unwrap()).unwrap(), "older");
    spool.write_entry(&new, "new".into()).await.unwrap();
    assert_eq!(fs::read(directory.join(&new)).unwrap(), b"new");
    if let Backend::Postgres = on {
        let resumed = before.truncate(&lease, &new, 3).await;
        assert!(
            resumed.is_err(),
            "a control plane without the setting must not restart the upload"
        );
    }
    let sources = [(new.clone(), 3), (old.clone(), 5), (new.clone(), 1)];
    spool.concatenate(&joined, &sources).await.unwrap();
    assert_eq!(all(&spool, &joined).await, b"newoldern");
    for short in [&old, &new] {
        spool.remove(&joined).await.unwrap();
        assert!(spool.concatenate(&joined, &[(short.clone(), 6)]).await.is_err());
    }
    for name in [&old, &new, &joined] {
        spool.remove(name).await.unwrap();
    }
    assert!(spool.append(&old, 5, "hole".into()).await.is_err());
    spool.remove(&old).await.unwrap();
    assert!(spool.list_orphans(FAR_FUTURE_MS).await.unwrap().is_empty());
    assert_eq!(spool.free_bytes().await.unwrap(), 100);
}

async fn a_wrong_directory_fails_with_a_way_out(on: Backend) {
    let (fresh, store) = on.store().await;
    let [right, unmounted] = ["right", "unmounted"].map(|name| fresh.folder.path().join(name));
    let error = async |directory: Option<&Path>| {
        open(&fresh, &store, directory).await.unwrap_err().to_string()
    };
    fs::create_dir(&unmounted).unwrap();
    fs::write(unmounted.join("notes"), "").unwrap();
    assert!(error(Some(&unmounted)).await.contains("contains other files"));
    fs::remove_file(unmounted.join("notes")).unwrap();

    let (spool, name) =
        (open(&fresh, &store, Some(&right)).await.unwrap(), Spool::new_entry_name());
    begin(&store, &Upload { spool: name.clone(), received: 4, ..upload("one") }).await;
    spool.write_entry(&name, "kept".into()).await.unwrap();
    let id = fs::read_to_string(right.join(IDENTITY_FILE)).unwrap();
    assert!(error(Some(&unmounted)).await.contains(&format!("echo {} > ", id.trim())));
    assert!(error(None).await.contains(right.to_str().unwrap()));
    assert!(store.find_upload("one", "k1").await.unwrap().is_some());

    let (other, other_store) = on.store().await;
    let foreign = open(&other, &other_store, Some(&right)).await.unwrap_err();
    assert!(foreign.to_string().contains("belongs to another database"));
    // As in a backup from before the directory was used.
    store.run("DELETE FROM spool_directory").await;
    assert_eq!(all(&open(&fresh, &store, Some(&right)).await.unwrap(), &name).await, b"kept");

    fs::write(unmounted.join(IDENTITY_FILE), id).unwrap();
    open(&fresh, &store, Some(&unmounted)).await.unwrap();
}

async fn lost_entries_are_replaced_by_duplicates_or_marked_as_failed(on: Backend) {
    let (fresh, store) = on.store().await;
    let directory = fresh.folder.path().join("spool");
    let spool = open(&fresh, &store, Some(&directory)).await.unwrap();
    let template = NewVersion {
        vault: seed(&store, "ann", 1, 1).await,
        name: FileName::parse("a.txt").unwrap(),
        tags: Vec::new(),
        metadata: [].into(),
        media_type: "text/plain".to_owned(),
        blob: ReceivedBlob {
            id: BlobId::from_bytes([1; 32]),
            length: 10,
            digest: [1; 32],
            cid: None,
            spool: String::new(),
            epochs: 0,
            chunk_hashes: Vec::new(),
        },
        author: Author::internal("command line"),
        headers: Default::default(),
        remaining_files: None,
        encryption: None,
    };
    let add = async |name: &str| {
        let mut new = template.clone();
        new.blob.spool = name.to_owned();
        spool.write_entry(name, "0123456789".into()).await.unwrap();
        (store.add_version(&new).await.unwrap().unwrap().needs_spool, new.blob)
    };
    let replace = async |blob| spool.replace_lost_entry(&template.vault, &blob).await.unwrap();
    let lose = |name: &str| fs::remove_file(directory.join(name)).unwrap();
    assert!(add("first").await.0);
    assert!(!replace(add("unused").await.1).await);
    assert_eq!(spool.fail_lost_uploads().await.unwrap(), 0);

    lose("first");
    assert!(spool.sync("first").await.is_err());
    assert!(replace(add("second").await.1).await);
    assert_eq!(store.expected_spool_entries().await.unwrap(), [("second".to_owned(), 10)]);

    lose("second");
    let (is_needed, third) = add("third").await;
    fs::rename(directory.join(IDENTITY_FILE), directory.join("id")).unwrap();
    assert!(spool.fail_lost_uploads().await.is_err(), "the volume may only be unmounted");
    fs::rename(directory.join("id"), directory.join(IDENTITY_FILE)).unwrap();
    assert_eq!(spool.fail_lost_uploads().await.unwrap(), 0, "it may be on Walrus");
    store.run("UPDATE blobs SET batches = 2, content = SUBSTR(id, 1, 0) WHERE spool <> ''").await;
    assert_eq!(spool.fail_lost_uploads().await.unwrap(), 1);
    assert!(!is_needed && replace(third).await, "marked as lost after the duplicate's commit");
    assert_eq!(store.count_pending_blobs().await.unwrap(), 1);
}

async fn concurrent_small_entries_are_written_whole_or_not_at_all(on: Backend) {
    let (fresh, store) = on.store().await;
    let directory = fresh.folder.path().join("spool");
    let spool = open(&fresh, &store, Some(&directory)).await.unwrap();
    let names = [(); 32].map(|()| Spool::new_entry_name());
    let results = join_all(names.iter().map(|name| spool.write_entry(name, "1234".into()))).await;
    assert_eq!(results.iter().filter(|result| result.is_ok()).count(), 25);
    for (name, result) in names.iter().zip(results) {
        match result {
            Ok(()) => assert_eq!(all(&spool, name).await, b"1234"),
            Err(error) => {
                assert!(matches!(error, SpoolError::Full) && !directory.join(name).exists())
            }
        }
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn control_planes_share_entries_and_capacity() {
    let (fresh, one, two) = two_spools().await;
    let directory = fresh.folder.path().join("shared");
    let [first, second] = [(); 2].map(|()| Spool::new_entry_name());
    one.append(&first, 0, vec![1; 60].into()).await.unwrap();
    two.write_entry(&second, vec![2; 30].into()).await.unwrap();
    let full = two.append(&second, 30, vec![2; 11].into()).await;
    assert!(matches!(full, Err(SpoolError::Full)), "{full:?}");

    // No row refers to these entries yet, but neither a start nor a sweep deletes them.
    let three = open(&fresh, &one.store, Some(&directory)).await.unwrap();
    assert!(three.list_orphans(now_ms() - 60_000).await.unwrap().is_empty());
    assert_eq!((all(&three, &first).await, three.free_bytes().await.unwrap()), (vec![1; 60], 10));
    two.remove(&first).await.unwrap();
    assert_eq!(two.free_bytes().await.unwrap(), 70);

    // A sweep counts what a killed control plane did not report.
    fs::write(directory.join(&first), [0; 5]).unwrap();
    assert_eq!(two.list_orphans(FAR_FUTURE_MS).await.unwrap().len(), 2);
    sleep(Duration::from_secs(1)).await;
    assert_eq!(one.free_bytes().await.unwrap(), 65);

    fs::rename(&directory, fresh.folder.path().join("unmounted")).unwrap();
    fs::create_dir(&directory).unwrap();
    assert!(two.write_entry(&Spool::new_entry_name(), "lost".into()).await.is_err());
    assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_superseded_writer_cannot_change_a_shared_entry() {
    let (_fresh, one, two) = two_spools().await;
    let (name, old) = (Spool::new_entry_name(), begin(&one.store, &upload("one")).await);
    one.append_with_lease(&old, &name, 0, "kept".into()).await.unwrap();
    // The old writer has passed its check, and stalls before it writes.
    let stalled = one.shared.as_ref().unwrap().0.lock_entry(&name, &old).await.unwrap();
    one.store.run("UPDATE uploads SET writer_until_ms = 0").await;
    let (new, _) = two.store.acquire_upload_lease("one", 9).await.unwrap().unwrap();
    let mut resume = Box::pin(two.truncate(&new, &name, 4));
    assert!(timeout(Duration::from_millis(100), resume.as_mut()).await.is_err());
    std::os::unix::fs::FileExt::write_all_at(&stalled, b" late", 4).unwrap();
    drop(stalled);
    assert_eq!(resume.await.unwrap(), 4);
    two.append_with_lease(&new, &name, 4, "!".into()).await.unwrap();

    let append = one.append_with_lease(&old, &name, 4, "?".into()).await;
    assert!(matches!(append, Err(SpoolError::Superseded)), "{append:?}");
    assert!(matches!(one.truncate(&old, &name, 0).await, Err(SpoolError::Superseded)));
    assert_eq!(all(&one, &name).await, b"kept!");
}
