//! A spool whose database was restored or is missing.

use wcdn_store::{Store, db::backup::backup};

use super::*;
use crate::testing::{Backend, StoreExt as _, add_file, add_vault, on_both};

on_both!(unknown_entries_are_set_aside_only_after_a_restore_and_return_when_needed);

/// Adds a pending file, whose spool entry has this name.
async fn upload(spool: &Spool, name: &str, byte: u8) {
    spool.write_entry(name, "0123456789".into()).await.unwrap();
    add_row(&spool.store, name, byte).await;
}

async fn add_row(store: &Store, name: &str, byte: u8) {
    add_file(store, &add_vault(store, name).await, name, byte).await;
    store.run("UPDATE blobs SET spool = owner WHERE spool LIKE 'spool-%'").await;
}

async fn unknown_entries_are_set_aside_only_after_a_restore_and_return_when_needed(on: Backend) {
    let (fresh, store) = on.store().await;
    let directory = fresh.folder.path().join("spool");
    let aside = directory.join(SET_ASIDE_DIRECTORY);
    let config = Uploads { spool_dir: Some(directory.clone()), ..Uploads::default() };
    let start = async || Box::pin(Spool::open(&config, &fresh.location, &store)).await.unwrap();
    start().await.write_entry("newer", "0123456789".into()).await.unwrap();
    store.raise_epoch(0).await.unwrap();

    start().await.write_entry("deleted", "leftover".into()).await.unwrap();
    start().await.remove_orphans(u64::MAX).await.unwrap();
    assert!(list_entries(&directory).unwrap().is_empty());
    assert_eq!(list_entries(&aside).unwrap(), ["newer"]);

    add_row(&store, "newer", 1).await;
    let spool = start().await;
    assert_eq!(spool.read("newer", 0, 99).await.unwrap(), "0123456789");
    assert_eq!(spool.free_bytes().await.unwrap(), config.max_spool.bytes() - 10);
    assert!(list_entries(&aside).unwrap().is_empty());
}

#[tokio::test]
async fn a_database_that_was_copied_into_place_by_hand_destroys_no_entry() {
    let (fresh, store) = Backend::Sqlite.store().await;
    let config = Uploads::default();
    let start =
        async |store: &Store| Box::pin(Spool::open(&config, &fresh.location, store)).await.unwrap();
    let spool = start(&store).await;
    upload(&spool, "older", 1).await;
    let copy = fresh.folder.path().join("copy.db");
    backup(&fresh.path(), &copy).await.unwrap();
    spool.remove("older").await.unwrap();
    upload(&spool, "newer", 2).await;
    let aside = spool_directory(&fresh.path()).join(SET_ASIDE_DIRECTORY);

    let spool = start(&Store::open(&Location::File(copy)).await.unwrap()).await;
    assert_eq!(spool.read("older", 0, 99).await.unwrap(), "0123456789");
    assert_eq!(list_entries(&aside).unwrap(), ["newer"]);
    upload(&spool, "newest", 3).await;

    // The operator returns to the original database.
    assert_eq!(start(&store).await.read("newer", 0, 99).await.unwrap(), "0123456789");
    assert_eq!(list_entries(&aside).unwrap(), ["newest"]);
}

#[test]
fn no_new_database_is_started_next_to_a_spool_with_entries() {
    for is_configured in [false, true] {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("a.db");
        let spool_dir = is_configured.then(|| home.path().join("spool"));
        let spool = spool_dir.clone().unwrap_or_else(|| spool_directory(&path));
        let config = Uploads { spool_dir, ..Uploads::default() };
        let check = || reject_new_database(&config, &Location::File(path.clone()));
        check().unwrap();
        fs::create_dir(&spool).unwrap();
        fs::write(spool.join(IDENTITY_FILE), "id").unwrap();
        check().unwrap();
        fs::write(spool.join("entry"), "data").unwrap();
        assert!(check().unwrap_err().to_string().contains("has pending uploads"));
        fs::write(&path, "").unwrap();
        assert!(check().is_err());
        fs::write(&path, "a database").unwrap();
        check().unwrap();
    }
}
