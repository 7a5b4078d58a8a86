//! Files, their versions and vaults, on either database.

use std::collections::BTreeMap;

use wcdn_proto::CertifiedBlob;

use super::*;
use crate::{
    files::{
        AddedVersion, FileChange, FileQuery, FileRefused, ListPosition,
        log_change::{Certification, CertificationEntry, FileDeletion, Selector},
        model::{File, FileName, NewVersion, ReceivedBlob},
    },
    log::LogRequestRefused,
    purge::bulk::model::FileScanCursor,
    vaults::{
        VaultQuery, VaultRefused,
        change::VaultChange,
        model::{Vault, VaultAccessPolicy, VaultId, VaultScope, VaultSettings},
    },
};

on_both!(
    reupload_adds_a_version_only_if_the_bytes_differ,
    ten_uploads_of_one_name_at_once_are_ten_versions,
    unreferenced_blobs_are_purged_from_edges,
    selectors_match_count_and_claim_the_same_files,
    pagination_resumes_correctly_for_any_file_name,
    vault_quota_is_enforced_and_scoped_callers_see_no_other_vault,
    trashed_file_can_be_restored_unless_its_name_is_taken,
);

fn author() -> Author {
    Author::internal("test")
}

async fn vault(store: &Store, name: &str, owner: &str) -> Vault {
    let settings = VaultSettings {
        owner: owner.to_owned(),
        tags: vec![format!("of {owner}")],
        epochs: 2,
        renews: false,
        batches: false,
        max_bytes: 0,
        access: VaultAccessPolicy::Public,
        ..VaultSettings::default()
    };
    let id = VaultId::new(1);
    let (name, created_by) = (name.to_owned(), "test".to_owned());
    let vault =
        Vault { id, name, settings, created_at_ms: 1, created_by, revision: 1, files: 0, bytes: 0 };
    store.add_vault(&vault, &author()).await.unwrap().unwrap();
    vault
}

fn new(vault: &Vault, name: &str, n: u8) -> NewVersion {
    NewVersion {
        vault: vault.id.clone(),
        name: FileName::parse(name).unwrap(),
        tags: vec![format!("t{n}")],
        metadata: BTreeMap::new(),
        media_type: "text/plain".to_owned(),
        blob: ReceivedBlob {
            id: blob(n),
            length: 10,
            digest: [n; 32],
            cid: None,
            spool: format!("spool-{name}-{n}"),
            epochs: 0,
            chunk_hashes: Vec::new(),
        },
        author: author(),
        headers: Default::default(),
        remaining_files: None,
        encryption: None,
    }
}

async fn upload(store: &Store, vault: &Vault, name: &str, n: u8) -> AddedVersion {
    store.add_version(&new(vault, name, n)).await.unwrap().unwrap()
}

async fn change(store: &Store, action: Action) -> Result<CommittedChange, LogRequestRefused> {
    let request = Request { action, by: author(), token: None };
    store.append(&key(), MOST, &[request]).await.unwrap().outcomes.remove(0)
}

async fn certify(store: &Store, n: u8) {
    let content = ContentId::Blob(blob(n));
    let certification = Certification {
        moves: Vec::new(),
        encrypted: Vec::new(),
        blobs: vec![CertificationEntry { id: blob(n).into(), content }],
        announced: CertifiedBlob { id: blob(n), length: 10, digest: [n; 32] },
        publisher: "mine".to_owned(),
        object: "0x1".to_owned(),
        epochs: 2,
        configured_epochs: 2,
        end_epoch: 9,
        payer: String::new(),
        cost_frost: 5,
        estimated_cost_frost: 0,
        fence: store.take_job("storing", "test", Duration::ZERO).await.unwrap().unwrap(),
    };
    change(store, Action::Certify(certification.into())).await.unwrap();
}

async fn reupload_adds_a_version_only_if_the_bytes_differ(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = vault(&store, "photos", "ann").await;
    let first = upload(&store, &vault, "a/b.txt", 1).await;
    assert!(first.needs_spool && first.file.current.number == 1);
    let second = upload(&store, &vault, "a/b.txt", 2).await;
    assert_eq!((second.file.current.number, second.file.id.clone()), (2, first.file.id.clone()));
    assert_eq!(second.file.tags, ["t1", "t2"]);
    let again = upload(&store, &vault, "a/b.txt", 2).await;
    assert_eq!(again.file.current.number, 2);
    // Somebody else's file of the same bytes needs them once.
    let other = upload(&store, &vault, "c.txt", 1).await;
    assert!(!other.needs_spool);
    let numbers: Vec<u32> = store
        .list_file_versions(&first.file.id, 0, 10)
        .await
        .unwrap()
        .iter()
        .map(|version| version.number)
        .collect();
    assert_eq!(numbers, [2, 1]);
    let used = store.set_current_version(&first.file.id, 1, &author()).await.unwrap().unwrap();
    assert_eq!((used.current.blob, used.versions), (blob(1), 2));
    let none = store.set_current_version(&first.file.id, 3, &author()).await.unwrap();
    assert_eq!(none.unwrap_err(), FileRefused::NoVersion { number: 3 });
    let vault = store.vault("photos").await.unwrap().unwrap();
    assert_eq!((vault.files, vault.bytes), (2, 30));
}

async fn ten_uploads_of_one_name_at_once_are_ten_versions(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = vault(&store, "v", "ann").await;
    let uploads = (0..10).map(|n| {
        let (store, new) = (store.clone(), new(&vault, "same", n));
        async move { store.add_version(&new).await.unwrap().unwrap().file.current.number }
    });
    let mut numbers = futures_util::future::join_all(uploads).await;
    numbers.sort_unstable();
    assert_eq!(numbers, (1..=10).collect::<Vec<_>>());
}

async fn unreferenced_blobs_are_purged_from_edges(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = vault(&store, "v", "ann").await;
    let file = upload(&store, &vault, "a", 1).await.file;
    upload(&store, &vault, "a", 2).await;
    let other = upload(&store, &vault, "b", 2).await.file;
    certify(&store, 1).await;
    certify(&store, 2).await;
    let deleted = change(&store, Action::DeleteFiles(FileDeletion::Files(vec![file.id.clone()])));
    let deleted = deleted.await.unwrap();
    assert_eq!((deleted.kind.as_str(), deleted.ids), ("file.delete", 1));
    let removed: Vec<(u32, u64)> = store.fold().await.unwrap().removed().collect();
    assert_eq!(removed, [(wcdn_proto::removal_slot(&blob(1)), deleted.last.seq)]);
    assert!(store.file(&file.id).await.unwrap().is_none());
    assert_eq!(store.file(&other.id).await.unwrap().unwrap().current.blob, blob(2));
    let of_vault = change(&store, Action::DeleteFiles(FileDeletion::OfVault(vault.id.clone())));
    of_vault.await.unwrap();
    let vault = store.vault("v").await.unwrap().unwrap();
    assert_eq!((vault.files, vault.bytes), (0, 0));
    assert_eq!(store.remove_vault(&vault.id, &author()).await.unwrap(), Ok(()));
    assert!(store.vault("v").await.unwrap().is_none());
}

async fn selectors_match_count_and_claim_the_same_files(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (ann, ben) = (vault(&store, "a", "ann").await, vault(&store, "b", "ben").await);
    for (vault, name, n) in [(&ann, "img/1.PNG", 1), (&ann, "img/2.txt", 2), (&ben, "img/3.png", 3)]
    {
        upload(&store, vault, name, n).await;
        certify(&store, n).await;
    }
    let none = Selector {
        vault: None,
        owner: None,
        tag: None,
        prefix: None,
        pattern: None,
        reach: VaultScope::All,
    };
    let some = |text: &str| Some(text.to_owned());
    let bound = VaultScope::Only { owners: vec!["ann".to_owned()], vaults: Vec::new() };
    for (selector, count) in [
        (Selector { vault: some("a"), ..none.clone() }, 2),
        (Selector { vault: some(ben.id.as_str()), ..none.clone() }, 1),
        (Selector { owner: some("ann"), ..none.clone() }, 2),
        (Selector { tag: some("t3"), ..none.clone() }, 1),
        (Selector { tag: some("of ann"), ..none.clone() }, 2),
        (Selector { prefix: some("img/"), ..none.clone() }, 3),
        (Selector { pattern: some("*.png"), ..none.clone() }, 2),
        (Selector { pattern: some("*.png"), reach: bound.clone(), ..none.clone() }, 1),
        (Selector { tag: some("no"), ..none.clone() }, 0),
    ] {
        let (mut cursor, mut found) = (FileScanCursor::Start, BTreeMap::new());
        while cursor != FileScanCursor::End {
            found.extend(store.next_page_of_selected_blobs(&selector, &mut cursor).await.unwrap());
        }
        assert_eq!(found.len() as u64, count, "{selector:?}");
        assert_eq!(store.count_selected_blobs(&selector).await.unwrap(), count, "{selector:?}");
        let claims =
            store.blobs_matching_selector(&selector, &[blob(1), blob(2), blob(3), blob(9)]).await;
        assert_eq!(claims.unwrap(), found, "{selector:?}");
    }
}

async fn pagination_resumes_correctly_for_any_file_name(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (one, two) = (vault(&store, "one", "ann").await, vault(&store, "two", "ann").await);
    let names = ["B", "a", "b", "it's \"x\"", "ß%_\\", "\u{65e5}\u{672c}", "\u{1f40b}"];
    for (n, name) in names.iter().enumerate() {
        let n = u8::try_from(n).unwrap();
        upload(&store, &one, name, n).await;
        upload(&store, &two, name, n).await;
    }
    let all = FileQuery::all(VaultScope::All);
    for query in [all.clone(), FileQuery { vault: Some(one.id.clone()), ..all.clone() }] {
        let (mut found, mut after): (Vec<File>, _) = (Vec::new(), ListPosition::default());
        loop {
            let page = store.list_files(&query, &after, 3).await.unwrap().files;
            let Some(last) = page.last() else { break };
            after = ListPosition::decode(&ListPosition::encode(last)).unwrap();
            found.extend(page);
        }
        let expected = if query.vault.is_some() { names.len() } else { 2 * names.len() };
        assert_eq!(found.len(), expected);
        let in_first: Vec<&str> =
            found.iter().take(names.len()).map(|file| file.name.as_str()).collect();
        assert_eq!(in_first, names);
    }
    let count = |query: FileQuery| {
        let store = store.clone();
        async move { store.list_files(&query, &ListPosition::default(), 99).await.unwrap().files.len() }
    };
    assert_eq!(count(FileQuery { prefix: "ß%".to_owned(), ..all.clone() }).await, 2);
    assert_eq!(count(FileQuery { text: "%_\\".to_owned(), ..all.clone() }).await, 2);
    assert_eq!(count(FileQuery { text: "b".to_owned(), ..all.clone() }).await, 4);
    let files = store.list_files(&all, &ListPosition::default(), 3).await.unwrap().files;
    let ids = files.into_iter().skip(1).map(|file| file.id).collect();
    assert_eq!(count(FileQuery { ids, ..all.clone() }).await, 2);
    assert_eq!(count(FileQuery { tag: "t1".to_owned(), ..all }).await, 2);
}

async fn vault_quota_is_enforced_and_scoped_callers_see_no_other_vault(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (ann, ben) = (vault(&store, "a", "ann").await, vault(&store, "b", "ben").await);
    let small = VaultChange { max_bytes: Some(15), ..VaultChange::default() };
    store.update_vault(&ann.id, 1, small, &author()).await.unwrap().unwrap();
    upload(&store, &ann, "a", 1).await;
    let full = store.add_version(&new(&ann, "b", 2)).await.unwrap();
    assert_eq!(full.unwrap_err(), FileRefused::VaultQuotaExceeded { max_bytes: 15 });
    let query = |reach| VaultQuery {
        scope: reach,
        text: String::new(),
        owner: String::new(),
        tag: String::new(),
        exclude_sites: false,
    };
    let named = |owners: &[&str], vaults: &[&Vault]| VaultScope::Only {
        owners: owners.iter().map(ToString::to_string).collect(),
        vaults: vaults.iter().map(|vault| vault.id.clone()).collect(),
    };
    for (reach, expected) in [
        (VaultScope::All, vec!["a", "b"]),
        (named(&["ben"], &[]), vec!["b"]),
        (named(&["ben"], &[&ann]), vec!["a", "b"]),
        (named(&[], &[&ben]), vec!["b"]),
        (named(&["nobody"], &[]), vec![]),
    ] {
        let found = store.list_vaults(&query(reach), "", 10).await.unwrap();
        let found: Vec<&str> = found.iter().map(|vault| vault.name.as_str()).collect();
        assert_eq!(found, expected);
    }
    let taken = VaultChange { name: Some("b".to_owned()), ..VaultChange::default() };
    let taken = store.update_vault(&ann.id, 0, taken, &author()).await.unwrap();
    assert_eq!(taken.unwrap_err(), VaultRefused::NameTaken("b".to_owned()));
    let old = store.update_vault(&ann.id, 1, VaultChange::default(), &author()).await.unwrap();
    assert_eq!(old.unwrap_err(), VaultRefused::RevisionMismatch { revision: 2 });
    let kept = store.remove_vault(&ann.id, &author()).await.unwrap();
    assert_eq!(kept.unwrap_err(), VaultRefused::NotEmpty { files: 1 });
}

async fn trashed_file_can_be_restored_unless_its_name_is_taken(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (one, two) = (vault(&store, "one", "ann").await, vault(&store, "two", "ann").await);
    let file = upload(&store, &one, "a", 1).await.file;
    store.set_trashed(&file.id, true, &author()).await.unwrap().unwrap();
    assert!(store.find_file_by_name("one", &file.name).await.unwrap().is_none());
    assert_eq!(store.count_trashed_before(u64::MAX).await.unwrap(), 1);
    let next = upload(&store, &one, "a", 2).await.file;
    assert_ne!(next.id, file.id);
    let taken = store.set_trashed(&file.id, false, &author()).await.unwrap();
    assert_eq!(taken.unwrap_err(), FileRefused::NameTaken("a".to_owned()));
    let moved = FileChange { vault: Some(two.id.clone()), ..FileChange::default() };
    let moved = store.update_file(&next.id, 0, moved, &author()).await.unwrap().unwrap();
    assert_eq!(moved.vault_name, "two");
    store.set_trashed(&file.id, false, &author()).await.unwrap().unwrap();
    let counts = async |name| {
        let vault = store.vault(name).await.unwrap().unwrap();
        (vault.files, vault.bytes)
    };
    assert_eq!((counts("one").await, counts("two").await), ((1, 10), (1, 10)));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_file_that_is_restored_while_the_trash_is_emptied_stays() {
    /// How many wait for another transaction.
    const WAITING: &str = "SELECT COUNT(*) FROM pg_stat_activity \
        WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let (_fresh, store) = Backend::Postgres.store().await;
    let vault = vault(&store, "v", "ann").await;
    let (kept, gone) = (upload(&store, &vault, "a", 1).await, upload(&store, &vault, "b", 2).await);
    for file in [&kept.file, &gone.file] {
        store.set_trashed(&file.id, true, &author()).await.unwrap().unwrap();
    }
    let mut restoring = store.write().await.unwrap();
    for statement in
        ["UPDATE vaults SET files = files", "UPDATE files SET trashed_at_ms = 0 WHERE name = 'a'"]
    {
        sqlx::query(statement).execute(&mut *restoring).await.unwrap();
    }
    let restoring = async {
        loop {
            let waiting: i64 = sqlx::query_scalar(WAITING).fetch_one(&store.readers).await.unwrap();
            if waiting > 0 {
                return restoring.commit().await.unwrap();
            }
        }
    };
    let emptying = change(&store, Action::DeleteFiles(FileDeletion::LongTrashed(u64::MAX)));
    let (emptied, ()) = tokio::join!(emptying, restoring);
    emptied.unwrap();
    assert!(store.file(&kept.file.id).await.unwrap().is_some());
    assert!(store.file(&gone.file.id).await.unwrap().is_none());
}
