use std::collections::BTreeMap;

use wcdn_proto::BlobId;

use super::*;
use crate::{
    audit::author::Author,
    files::{
        FileRefused,
        model::{FileName, NewVersion, ReceivedBlob},
    },
    fixtures::{begin, upload},
    testing::{Backend, on_both},
    vaults::model::{Vault, VaultAccessPolicy, VaultId, VaultSettings},
};

on_both!(
    upload_is_visible_only_to_the_key_that_created_it,
    upload_has_one_writer_and_a_lost_lease_cannot_write,
    finished_uploads_are_pruned_with_their_spool_entries,
    file_keeps_its_bytes_independently_of_its_upload,
    lost_lease_cannot_add_a_version,
    uploads_reserve_spool_space_and_one_key_cannot_take_it_all,
);

async fn upload_is_visible_only_to_the_key_that_created_it(on: Backend) {
    let (_fresh, store) = on.store().await;
    let one = upload("one");
    begin(&store, &one).await;
    assert!(matches!(
        store.add_upload(&one, None).await.unwrap(),
        CreateUploadOutcome::AlreadyExists
    ));
    assert_eq!(store.find_upload("one", "k1").await.unwrap(), Some(one));
    assert_eq!(store.find_upload("one", "k2").await.unwrap(), None);
    assert_eq!(store.find_upload("two", "k1").await.unwrap(), None);
}

async fn upload_has_one_writer_and_a_lost_lease_cannot_write(on: Backend) {
    let (_fresh, store) = on.store().await;
    let first = begin(&store, &upload("one")).await;
    assert!(store.acquire_upload_lease("one", 8).await.unwrap().is_none(), "the first one has it");
    let mut changed = Upload { received: 5, length: Some(9), ..upload("one") };
    assert!(store.save_upload_progress(&first, &changed, false).await.unwrap());
    let (second, seen) = store.acquire_upload_lease("one", 8).await.unwrap().unwrap();
    changed.expires_at_ms = 8;
    assert_eq!(seen, changed);
    assert!(store.add_spool_chunk("a", 0, b"words", Some(&second)).await.unwrap());
    changed.received = 6;
    assert!(!store.save_upload_progress(&first, &changed, true).await.unwrap());
    assert!(!store.add_spool_chunk("a", 0, b"x", Some(&first)).await.unwrap());
    assert_eq!(store.truncate_spool_chunks("a", 0, Some(&first)).await.unwrap(), None);
    assert_eq!(store.remove_upload("one", Some(&first)).await.unwrap(), None);
    assert_eq!(store.read_spool_chunk("a", 0).await.unwrap(), "words");
    assert!(store.acquire_upload_lease("one", 8).await.unwrap().is_none());
    assert_eq!(store.find_upload("one", "k1").await.unwrap().unwrap().received, 5);
    let kept = store.remove_upload("one", Some(&second)).await.unwrap();
    assert_eq!(kept.as_deref(), Some("place-one"));
}

async fn finished_uploads_are_pruned_with_their_spool_entries(on: Backend) {
    let (_fresh, store) = on.store().await;
    begin(&store, &upload("one")).await;
    begin(&store, &Upload { expires_at_ms: 9, ..upload("two") }).await;
    let names = ["place-one", "place-two", "other"].map(str::to_owned);
    assert_eq!(store.filter_needed_spool_names(&names).await.unwrap().len(), 2);
    assert_eq!(store.expire_uploads(6).await.unwrap(), Vec::<String>::new());
    assert_eq!(store.expire_uploads(8).await.unwrap(), ["place-one"]);
    assert_eq!(store.find_upload("one", "k1").await.unwrap(), None);
    assert!(store.find_upload("two", "k1").await.unwrap().is_some());
}

/// All that came under an upload's name, for a new vault.
pub async fn whole(store: &Store, of: &Upload) -> NewVersion {
    let settings = VaultSettings {
        owner: "ann".to_owned(),
        tags: Vec::new(),
        epochs: 2,
        renews: false,
        batches: false,
        max_bytes: 0,
        access: VaultAccessPolicy::Public,
        ..VaultSettings::default()
    };
    let vault = Vault {
        id: VaultId::new(1),
        name: "a".to_owned(),
        settings,
        created_at_ms: 1,
        created_by: "test".to_owned(),
        revision: 1,
        files: 0,
        bytes: 0,
    };
    store.add_vault(&vault, &Author::internal("test")).await.unwrap().unwrap();
    NewVersion {
        vault: vault.id,
        name: FileName::parse("a.txt").unwrap(),
        tags: Vec::new(),
        metadata: BTreeMap::new(),
        media_type: "text/plain".to_owned(),
        blob: ReceivedBlob {
            id: BlobId::from_bytes([1; 32]),
            length: 10,
            digest: [1; 32],
            cid: None,
            spool: of.spool.clone(),
            epochs: 0,
            chunk_hashes: Vec::new(),
        },
        author: Author::internal("test"),
        headers: Default::default(),
        remaining_files: None,
        encryption: None,
    }
}

async fn file_keeps_its_bytes_independently_of_its_upload(on: Backend) {
    let (_fresh, store) = on.store().await;
    let one = upload("one");
    let turn = begin(&store, &one).await;
    let new = whole(&store, &one).await;
    let added = store.add_version_from_upload(&new, &turn).await.unwrap().unwrap();
    assert!(added.needs_spool);
    let (_next, seen) =
        store.acquire_upload_lease("one", 8).await.unwrap().expect("the turn is over");
    assert_eq!((seen.spool.as_str(), seen.length, seen.received), ("", Some(10), 10));
    assert_eq!(seen.version, Some(UploadedVersion::from_file(&added.file)));
    // Whoever asked for its end before that does not end what it became.
    assert_eq!(store.remove_upload("one", None).await.unwrap(), None);
    assert_eq!(store.find_upload("one", "k1").await.unwrap(), None);
    assert_eq!(
        store.filter_needed_spool_names(std::slice::from_ref(&one.spool)).await.unwrap().len(),
        1
    );
}

async fn lost_lease_cannot_add_a_version(on: Backend) {
    let (_fresh, store) = on.store().await;
    let one = upload("one");
    let first = begin(&store, &one).await;
    let new = whole(&store, &one).await;
    store.save_upload_progress(&first, &one, false).await.unwrap();
    store.acquire_upload_lease("one", 8).await.unwrap().unwrap();
    let refused = store.add_version_from_upload(&new, &first).await.unwrap();
    assert_eq!(refused.unwrap_err(), FileRefused::Superseded);
    assert!(store.find_file_by_name("a", &new.name).await.unwrap().is_none());
    assert_eq!(store.vault("a").await.unwrap().unwrap().bytes, 0);
}

async fn uploads_reserve_spool_space_and_one_key_cannot_take_it_all(on: Backend) {
    let (_fresh, store) = on.store().await;
    let space = SpoolCapacity {
        free_bytes: 100,
        max_bytes_per_key: 50,
        max_upload_bytes: 30,
        idle_cutoff_ms: 5,
    };
    let begins = async |id: &str, key: &str, length: Option<u64>| {
        let upload = Upload { key: key.to_owned(), length, ..upload(id) };
        match store.add_upload(&upload, Some(space)).await.unwrap() {
            CreateUploadOutcome::Created(turn) => Some((turn, upload)),
            _ => None,
        }
    };
    let (turn, first) = begins("one", "k1", Some(20)).await.unwrap();
    assert!(begins("two", "k1", None).await.is_some(), "it may bring 30");
    assert!(begins("three", "k1", Some(1)).await.is_none());
    assert!(begins("four", "k2", Some(51)).await.is_none(), "50 are left");
    assert!(begins("five", "k2", Some(50)).await.is_some());
    assert!(begins("six", "k3", Some(1)).await.is_none());
    // What came takes space where it is kept, and not here; and whoever is silent for long brings no more.
    let came = Upload { received: 15, ..first.clone() };
    assert!(store.save_upload_progress(&turn, &came, true).await.unwrap());
    assert!(begins("six", "k3", Some(15)).await.is_some());
    let silent = Upload { expires_at_ms: 4, ..came };
    assert!(store.save_upload_progress(&turn, &silent, true).await.unwrap());
    assert!(begins("seven", "k4", Some(6)).await.is_none());
    assert!(begins("seven", "k4", Some(5)).await.is_some());
    assert!(begins("eight", "k1", Some(0)).await.is_some(), "it has 45 of 50");
}
