//! A stored split file behaves as one file.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use wcdn_gossip::frame::SigningKey;
use wcdn_proto::{BlobId, CertifiedBlob, Change, ContentId, Purge, RemovalTarget};

use crate::{
    Store,
    files::{
        FileChange,
        log_change::{Certification, FileDeletion, Selector},
        model::{FileId, FileName, NewVersion, ReceivedBlob},
    },
    fixtures::turn,
    imports::{
        model::LinkedContent,
        split::{LinkedPart, linked_split_id},
    },
    jobs::FencingToken,
    keep_warm::{
        model::{KeepWarm, WarmDefaults},
        tests::{Follower, settle},
    },
    log::{
        Most,
        model::{Action, Request},
    },
    publishing::expiry::{Cohort, RenewalProblem},
    revision::RevisionPrecondition,
    testing::{Backend, StoreExt as _, add_vault, author, on_both},
    vaults::model::{VaultId, VaultScope},
};

on_both!(
    parts_follow_their_file_through_moves_exports_and_deletion,
    a_block_covers_the_parts_that_no_other_file_uses,
    parts_renew_expire_and_recover_as_one_file,
    all_parts_of_a_file_are_kept_warm_or_none,
);

fn blob(n: u8) -> BlobId {
    BlobId::from_bytes([n; 32])
}

fn target(id: BlobId) -> RemovalTarget {
    ContentId::Blob(id).into()
}

/// Imports a file whose parts have 10 bytes each, and end at epoch 40.
pub(crate) async fn add_split_file(
    store: &Store,
    vault: &VaultId,
    name: &str,
    parts: &[u8],
) -> FileId {
    let parts = Vec::from_iter(parts.iter().map(|n| LinkedPart {
        blob: blob(*n),
        length: 10,
        end_epoch: 40,
    }));
    let id = linked_split_id(parts.iter().map(|part| part.blob));
    let new = NewVersion {
        vault: vault.clone(),
        name: FileName::parse(name).unwrap(),
        tags: Vec::new(),
        metadata: BTreeMap::new(),
        media_type: "video/mp4".to_owned(),
        blob: ReceivedBlob {
            id,
            length: parts.iter().map(|part| part.length).sum(),
            digest: [0; 32],
            cid: None,
            spool: String::new(),
            epochs: 0,
            chunk_hashes: Vec::new(),
        },
        author: author("test"),
        headers: Default::default(),
        remaining_files: None,
        encryption: None,
    };
    let link = LinkedContent { content: ContentId::Blob(id), end_epoch: 0, renews: true };
    let parts = BTreeMap::from([(id, parts)]);
    Box::pin(store.add_versions_with_parts(vec![(new, link, None)], &parts))
        .await
        .unwrap()
        .unwrap();
    let select = sqlx::query_scalar("SELECT id FROM files WHERE name = $1").bind(name.as_bytes());
    let file: String = select.fetch_one(&store.readers).await.unwrap();
    file.parse().unwrap()
}

/// Appends an action to the log, and returns the blobs that edges purge.
async fn append(store: &Store, action: Action) -> Vec<BlobId> {
    let key = Arc::new(SigningKey::from_seed(&[7; 32]));
    let most = Most { blocks: 9, pins: 9, keys: 1 };
    let request = Request { action, by: author("test"), token: None };
    let committed = store.append(&key, most, &[request]).await.unwrap();
    assert!(committed.outcomes[0].is_ok());
    let mut purged = Vec::new();
    for change in committed.frames.iter().flat_map(|frame| frame.events().changes.clone()) {
        if let Change::Purge(Purge::Ids(ids)) = change {
            purged.extend(ids);
        }
    }
    purged
}

async fn delete(store: &Store, file: FileId) -> Vec<BlobId> {
    append(store, Action::DeleteFiles(FileDeletion::Files(vec![file]))).await
}

/// Extends a part to epoch 50.
async fn renew(store: &Store, fence: FencingToken, vault: &VaultId, n: u8) {
    let certification = Certification {
        blobs: store.uploads_in_blob(&blob(n)).await.unwrap(),
        moves: Vec::new(),
        encrypted: Vec::new(),
        announced: CertifiedBlob { id: blob(n), length: 10, digest: [n; 32] },
        publisher: "one".to_owned(),
        object: String::new(),
        epochs: 10,
        configured_epochs: 10,
        end_epoch: 50,
        payer: vault.to_string(),
        cost_frost: 0,
        estimated_cost_frost: 0,
        fence,
    };
    append(store, Action::Certify(certification.into())).await;
}

async fn parts_follow_their_file_through_moves_exports_and_deletion(on: Backend) {
    let (_fresh, store) = on.store().await;
    let ann = add_vault(&store, "ann").await;
    let ben = add_vault(&store, "ben").await;
    let first = add_split_file(&store, &ann, "a", &[2, 1, 2]).await;
    let second = add_split_file(&store, &ann, "b", &[2, 1, 2]).await;
    assert!(!store.has_more_blobs_than(4).await.unwrap());
    let (id, _) = store.content_for_name(&ann, "a", None).await.unwrap().unwrap();
    let ids = [id];
    assert_eq!(store.served_parts(&ann, &ids).await.unwrap()[&ids[0]], [2, 1, 2].map(blob));
    assert!(store.served_parts(&ben, &ids).await.unwrap().is_empty());
    assert_eq!(store.count_selected_blobs(&Selector::all(VaultScope::All)).await.unwrap(), 2);

    // The first move copies the shared rows, and the second one transfers them.
    for file in [&first, &second] {
        let change = FileChange { vault: Some(ben.clone()), ..FileChange::default() };
        store.update_file(file, 0, change, &author("test")).await.unwrap().unwrap();
    }
    let part = vec![1; 32];
    assert_eq!(
        store.content_owners(std::slice::from_ref(&part)).await.unwrap()[&part].owner,
        "ben"
    );
    let exported = store.next_file_to_export(&ben, b"").await.unwrap().unwrap();
    let parts = &exported.record.versions[0].parts;
    assert_eq!(Vec::from_iter(parts.iter().map(|part| part.content.0[0])), [2, 1, 2]);

    assert!(delete(&store, first).await.is_empty());
    assert_eq!(delete(&store, second).await, [1, 2].map(blob));
    assert!(!store.has_more_blobs_than(0).await.unwrap());
}

async fn a_block_covers_the_parts_that_no_other_file_uses(on: Backend) {
    let (_fresh, store) = on.store().await;
    let ann = add_vault(&store, "ann").await;
    let ben = add_vault(&store, "ben").await;
    let fence = turn(&store).await;
    add_split_file(&store, &ann, "a", &[1, 2]).await;
    add_split_file(&store, &ben, "b", &[2, 3]).await;
    let first = [linked_split_id([1, 2].map(blob)), blob(1)].map(target);
    let second = [linked_split_id([2, 3].map(blob)), blob(2), blob(3)].map(target);
    let blocked = async || {
        BTreeSet::from_iter(
            store.list_blocks(&[], 9).await.unwrap().into_iter().map(|it| it.content),
        )
    };

    append(&store, Action::block(vec![(first[0].clone(), "law".into())])).await;
    assert_eq!(blocked().await, BTreeSet::from(first.clone()));
    assert!(store.owners_of_content(&first[..1]).await.unwrap().contains("ben"));

    append(&store, Action::Unblock(vec![first[1].clone()])).await;
    assert_eq!(blocked().await.len(), 1);
    renew(&store, fence, &ann, 1).await;
    renew(&store, fence, &ann, 2).await;
    assert_eq!(blocked().await, BTreeSet::from(first.clone()));

    append(&store, Action::block(vec![(second[0].clone(), "law".into())])).await;
    assert_eq!(blocked().await.len(), 5);
    assert!(store.unmatched_blocks(1, 9).await.unwrap().is_empty());

    append(&store, Action::Unblock(vec![first[0].clone()])).await;
    assert_eq!(blocked().await, BTreeSet::from([second[0].clone(), second[2].clone()]));
    append(&store, Action::Unblock(vec![second[0].clone()])).await;
    assert!(blocked().await.is_empty());
}

async fn parts_renew_expire_and_recover_as_one_file(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = add_vault(&store, "ann").await;
    let fence = turn(&store).await;
    store.run("UPDATE vaults SET renews = 1").await;
    let file = add_split_file(&store, &vault, "a", &[1, 2, 3]).await;
    let status =
        async || store.list_file_versions(&file, u32::MAX, 1).await.unwrap().remove(0).stored;

    let cohort = Cohort::Certified(40);
    let page = store.expiry_page(cohort, None, 1).await.unwrap();
    let key = page.split_files()[&blob(1)];
    let parts = store.expiring_parts(cohort, key).await.unwrap().renewals(2);
    assert_eq!(Vec::from_iter(parts.iter().map(|part| part.holders[0].files)), [1, 0, 0]);

    renew(&store, fence, &vault, 1).await;
    renew(&store, fence, &vault, 3).await;
    let problem = RenewalProblem { message: "no funds".to_owned(), ..RenewalProblem::default() };
    store.set_renewal_problems(fence, &[(blob(2), cohort, problem)]).await.unwrap();
    assert_eq!(status().await.renewal.error, "no funds");

    store.expire_blobs(fence, 40).await.unwrap();
    assert!(status().await.renewal.is_recovering);
    assert_eq!(store.expiry_losses().await.unwrap()[0].files, 1);
    let purge = Action::Purge(Purge::Ids(vec![blob(1), blob(2)]));
    assert_eq!(append(&store, purge).await, [blob(1)]);
    let expired = store.expiry_page(Cohort::Recoverable(40), None, 9).await.unwrap();
    assert_eq!(Vec::from_iter(expired.renewals(2).iter().map(|part| part.id)), [blob(2)]);

    let renewing =
        async |cohort| store.expiry_page(cohort, None, 9).await.unwrap().renewals(2).len();
    for (is_lost, others) in [(true, 0), (false, 2)] {
        store.set_blob_missing(fence, &blob(2), is_lost).await.unwrap();
        assert_eq!(renewing(Cohort::Certified(50)).await, others);
        assert_eq!(renewing(Cohort::Recoverable(40)).await, 1);
    }

    renew(&store, fence, &vault, 2).await;
    assert_eq!(store.list_cohorts().await.unwrap(), [Cohort::Certified(50)]);
    assert_eq!(status().await.renewal.error, "");
}

async fn all_parts_of_a_file_are_kept_warm_or_none(on: Backend) {
    let (_fresh, store) = on.store().await;
    // This is enough for two names and three parts.
    let defaults = WarmDefaults { warms_sites: true, allowance_bytes: 2_048 + 30 };
    store.set_warm_defaults(defaults).await.unwrap();
    let vault = add_vault(&store, "ann").await;
    store
        .set_keep_warm(&vault, &KeepWarm::AllRegions, &RevisionPrecondition::Any, &author("test"))
        .await
        .unwrap()
        .unwrap();
    let mut edge = Follower::default();
    let mut warm_parts = async || {
        settle(&store).await;
        edge.sync(&store).await;
        assert_eq!(edge.names.len(), 1);
        Vec::from_iter(edge.blobs.iter().map(|id| id[0]))
    };

    let first = add_split_file(&store, &vault, "a", &[1, 2, 1]).await;
    assert_eq!(warm_parts().await, [1, 2]);
    add_split_file(&store, &vault, "b", &[2, 3, 4]).await;
    assert_eq!(warm_parts().await, [1, 2]);
    delete(&store, first).await;
    assert_eq!(warm_parts().await, [2, 3, 4]);
    assert_eq!(store.warm_summary(&vault).await.unwrap().unwrap().used_bytes, 1_024 + 30);
}
