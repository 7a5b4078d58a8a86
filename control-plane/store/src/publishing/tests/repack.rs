//! Which files a repack keeps, and the switch to the new quilt.

mod reupload;
mod validators;

use std::{collections::BTreeSet, sync::Arc};

use wcdn_gossip::frame::SigningKey;
use wcdn_proto::{Change, Purge, RemovalTarget};

use super::*;
use crate::{
    files::{
        FileChange, FileQuery, ListPosition,
        log_change::{FileDeletion, PatchMove},
        model::FileId,
    },
    log::{
        Most,
        model::{Action, Request},
    },
    publishing::expiry::{Cohort, StoredBlob},
    testing::{StoreExt as _, add_vault},
    vaults::model::VaultScope,
};

on_both!(
    a_repack_keeps_the_files_that_are_still_needed,
    former_ids_follow_a_file_through_repacks_until_it_is_deleted,
    files_that_changed_during_a_repack_stay_behind,
    blocks_follow_repacked_files,
    the_block_of_a_quilt_covers_its_successors_and_does_not_spread,
    pins_and_purges_follow_repacked_files,
    a_pin_covers_the_files_that_stayed_behind,
    an_unneeded_version_does_not_cancel_a_forced_repack,
);

/// The quilts of these tests, in the order in which they are built.
const OLD: u8 = 101;
const NEW: u8 = 102;
const NEWEST: u8 = 103;

/// Returns the ID of file `n` in a quilt.
fn patch(quilt: u8, n: u8) -> QuiltPatchId {
    QuiltPatchId::new(blob(quilt), u16::from(n), u16::from(n) + 1).unwrap()
}

fn content(quilt: u8, n: u8) -> ContentId {
    ContentId::Patch(patch(quilt, n))
}

/// Stores the files "1" to "4" in the quilt [`OLD`], until epoch 40.
async fn with_quilt(on: Backend) -> Scene {
    let scene = scene(on, true, true).await;
    for n in 1..=4 {
        scene.upload(&n.to_string(), n, 0).await;
    }
    scene.certify(OLD, &[1, 2, 3, 4].map(|n| (n, content(OLD, n))), 40, 0).await;
    scene.store.run("UPDATE vaults SET repacks = 1").await;
    scene
}

/// Commits a change, and returns its events.
async fn commit(scene: &Scene, action: Action) -> Vec<Change> {
    commit_with_pin_limit(scene, action, 1).await
}

async fn commit_with_pin_limit(scene: &Scene, action: Action, limit: u8) -> Vec<Change> {
    let key = Arc::new(SigningKey::from_seed(&[7; 32]));
    let most = Most { blocks: 99, pins: limit.into(), keys: 1 };
    let request = Request { action, by: Author::internal("test"), token: None };
    let committed = scene.store.append(&key, most, &[request]).await.unwrap();
    committed.outcomes[0].as_ref().unwrap();
    committed.frames.iter().flat_map(|frame| frame.events().changes.clone()).collect()
}

/// Certifies the quilt `to` until epoch 50, which was built from these files of the quilt `from`.
async fn repack(scene: &Scene, from: u8, to: u8, files: &[u8]) -> Vec<Change> {
    let moves = Vec::from_iter(files.iter().map(|&n| PatchMove {
        key: key(n),
        vault: scene.vault.id.to_string(),
        from: patch(from, n),
        to: patch(to, n),
    }));
    let blobs = moves.iter().map(PatchMove::to_entry).collect();
    let certification = Certification { blobs, moves, ..scene.certification(5, to, &[], 50, 12) };
    commit(scene, Action::Certify(Box::new(certification))).await
}

async fn file_id(scene: &Scene, name: &str) -> FileId {
    let name = FileName::parse(name).unwrap();
    scene.store.find_file_by_name("photos", &name).await.unwrap().unwrap().id
}

pub(super) async fn delete(scene: &Scene, name: &str) -> Vec<Change> {
    let id = file_id(scene, name).await;
    commit(scene, Action::DeleteFiles(FileDeletion::Files(vec![id]))).await
}

async fn block(scene: &Scene, id: ContentId) {
    commit(scene, Action::block(vec![(id, Arc::<str>::from("law"))])).await;
}

/// Returns the numbers of the files that a repack of a quilt would keep.
async fn kept(scene: &Scene, quilt: u8) -> Vec<u16> {
    let contents = scene.store.quilt_contents(&blob(quilt), 50).await.unwrap();
    contents.files.iter().map(|file| file.patch.start()).collect()
}

/// Returns the quilt [`OLD`] as renewal sees it.
async fn old_quilt(scene: &Scene) -> StoredBlob {
    let page = scene.store.expiry_page(Cohort::Certified(40), None, 10).await.unwrap();
    page.renewals(26).pop().unwrap()
}

async fn current(scene: &Scene, former: QuiltPatchId) -> Option<QuiltPatchId> {
    scene.store.current_patches(&[former]).await.unwrap().remove(&former)
}

async fn blocked_patches(scene: &Scene) -> BTreeSet<ContentId> {
    let blocks = scene.store.list_blocks(&[], 99).await.unwrap();
    let ids = blocks.into_iter().map(|blocked| blocked.content.id());
    ids.filter(|id| matches!(id, ContentId::Patch(_))).collect()
}

async fn names_with(scene: &Scene, id: ContentId) -> Vec<String> {
    let query = FileQuery {
        vault: None,
        scope: VaultScope::All,
        prefix: String::new(),
        text: String::new(),
        tag: String::new(),
        content: Some(id),
        trashed: false,
        ids: Vec::new(),
        ends_before_epoch: None,
        exclude_sites: false,
    };
    let listed = scene.store.list_files(&query, &ListPosition::default(), 9).await.unwrap();
    listed.files.iter().map(|file| file.name.to_string()).collect()
}

/// Adds a retained deploy with the first version of each file. In these tests, a row's key is also its digest.
async fn deploy_first_versions(scene: &Scene) {
    let deploy = "INSERT INTO deploys (id, vault, number, base, preview, message, redirects, headers, \
        files, bytes, cost_frost, created_at_ms, created_by, published_at_ms, fallback_until_ms, remove_at_ms) \
        SELECT 'first', vault, 1, '', 0, '', name, name, 0, 0, 0, 1, 'test', 1, 0, 0 FROM files LIMIT 1";
    scene.store.run(deploy).await;
    let files = "INSERT INTO deploy_files (deploy, path, name, digest, is_asset) \
        SELECT 'first', f.name, f.name, r.blob, 0 FROM files f JOIN versions r ON r.file = f.id \
        WHERE r.number = 1";
    scene.store.run(files).await;
}

fn purge_of(quilts: &[u8]) -> Change {
    Change::Purge(Purge::Ids(quilts.iter().copied().map(blob).collect()))
}

async fn a_repack_keeps_the_files_that_are_still_needed(on: Backend) {
    let scene = with_quilt(on).await;
    let trashed = file_id(&scene, "2").await;
    scene.store.set_trashed(&trashed, true, &Author::internal("test")).await.unwrap().unwrap();
    delete(&scene, "3").await;
    scene.upload("4", 5, 0).await;
    assert_eq!(kept(&scene, OLD).await, [1, 2, 4], "the new version is not on Walrus yet");
    scene.certify(5, &[(5, ContentId::Blob(blob(5)))], 40, 0).await;
    assert_eq!(kept(&scene, OLD).await, [1, 2]);
    scene.upload("4", 6, 0).await;
    assert_eq!(kept(&scene, OLD).await, [1, 2], "the name serves the second version");

    deploy_first_versions(&scene).await;
    assert_eq!(kept(&scene, OLD).await, [1, 2, 4]);
    // The second version becomes an encrypted copy of the first.
    let encrypt = "UPDATE versions SET key_id = 'key', plain_digest = (SELECT s.blob FROM versions s \
        WHERE s.file = versions.file AND s.number = 1) WHERE number = 2";
    scene.store.run(encrypt).await;
    assert_eq!(kept(&scene, OLD).await, [1, 2, 4], "the deploy cannot use the encrypted version");
    scene.store.run("UPDATE vaults SET server_side_encryption = 1").await;
    assert_eq!(kept(&scene, OLD).await, [1, 2]);

    let quilt = old_quilt(&scene).await;
    assert!(!quilt.is_pinned);
    assert_eq!((quilt.id, quilt.holders[0].files), (blob(OLD), 1));
    assert_eq!(quilt.file_sizes, [100, 100]);
    assert!(scene.store.quilt_contents(&blob(OLD), 40).await.unwrap().is_repackable);

    commit(&scene, Action::Pin { ids: vec![blob(OLD)], note: String::new() }).await;
    assert!(old_quilt(&scene).await.is_pinned);
    assert_eq!(kept(&scene, OLD).await, [1, 2, 4]);
    commit(&scene, Action::Unpin(vec![blob(OLD)])).await;

    // The trashed file now belongs to a vault that does not repack.
    let other = add_vault(&scene.store, "other").await;
    let transfer = "UPDATE files SET vault = (SELECT id FROM vaults WHERE name = 'other') \
        WHERE trashed_at_ms > 0";
    scene.store.run(transfer).await;
    assert_eq!(kept(&scene, OLD).await, [1, 2]);
    let shared = scene.store.quilt_contents(&blob(OLD), 40).await.unwrap();
    assert_eq!(shared.vaults, BTreeSet::from([scene.vault.id.to_string(), other.to_string()]));
    assert!(!shared.is_repackable);

    // An order that may have been paid is repeated with the same files.
    let keys = [1, 2, 4].map(key);
    scene.store.plan_repack(scene.fence, &blob(OLD), &blob(NEW), &keys).await.unwrap();
    assert_eq!(kept(&scene, OLD).await, [1, 2, 4]);
    scene.store.run("UPDATE vaults SET repacks = 0").await;
    let contents = scene.store.quilt_contents(&blob(OLD), 40).await.unwrap();
    assert_eq!((contents.planned_quilt, contents.is_repackable), (Some(blob(NEW)), false));

    // The order does not keep a replaced version that is blocked.
    block(&scene, content(OLD, 4)).await;
    assert_eq!(kept(&scene, OLD).await, [1, 2]);
    assert!(scene.store.has_blocked_deleted_file(&blob(OLD)).await.unwrap());
}

async fn former_ids_follow_a_file_through_repacks_until_it_is_deleted(on: Backend) {
    let scene = with_quilt(on).await;
    scene.store.run("UPDATE audit_head SET wanted = 'file.repacked\nfile.certified'").await;
    repack(&scene, OLD, NEW, &[1]).await;
    let events = scene.store.outbox().await;
    assert_eq!(events.len(), 1, "{events:?}");
    assert_eq!(events[0]["type"], "file.repacked");
    assert_eq!(events[0]["data"]["previousBlobId"], patch(OLD, 1).to_string());
    assert_eq!(events[0]["data"]["blobId"], patch(NEW, 1).to_string());
    let stored = scene.version("1").await.stored;
    assert_eq!((stored.end_epoch, stored.cost_frost), (50, 12));
    assert_eq!(scene.version("2").await.stored.end_epoch, 40);

    repack(&scene, NEW, NEWEST, &[1]).await;
    for quilt in [OLD, NEW] {
        assert_eq!(current(&scene, patch(quilt, 1)).await, Some(patch(NEWEST, 1)));
        let found = scene.store.current_patch_by_identifier(&blob(quilt), &blob(1)).await.unwrap();
        assert_eq!(found, Some(patch(NEWEST, 1)));
        assert_eq!(names_with(&scene, content(quilt, 1)).await, ["1"]);
        let owners = scene.store.content_owners(&[content(quilt, 1).to_vec()]).await.unwrap();
        assert_eq!(owners.len(), 1);
    }
    assert_eq!(current(&scene, patch(OLD, 2)).await, None);
    let in_other_quilt = scene.store.current_patch_by_identifier(&blob(9), &blob(1)).await.unwrap();
    assert_eq!(in_other_quilt, None);

    assert!(delete(&scene, "1").await.contains(&purge_of(&[OLD, NEW, NEWEST])));
    assert_eq!(current(&scene, patch(OLD, 1)).await, None);
    scene.upload("again", 1, 0).await;
    scene.certify(OLD, &[(1, content(OLD, 9))], 40, 0).await;
    assert_eq!(current(&scene, patch(NEW, 1)).await, None, "a new row has the same key");
}

async fn files_that_changed_during_a_repack_stay_behind(on: Backend) {
    let scene = with_quilt(on).await;
    let vault = Some(add_vault(&scene.store, "other").await);
    scene.store.run("UPDATE vaults SET access = 1").await;
    let moved = file_id(&scene, "2").await;
    let change = FileChange { vault, ..FileChange::default() };
    scene.store.update_file(&moved, 0, change, &Author::internal("test")).await.unwrap().unwrap();
    block(&scene, content(OLD, 3)).await;
    assert!(!scene.store.has_blocked_deleted_file(&blob(OLD)).await.unwrap());
    delete(&scene, "3").await;
    assert!(scene.store.has_blocked_deleted_file(&blob(OLD)).await.unwrap());
    // The same bytes are uploaded again.
    scene.upload("copy", 4, 0).await;

    repack(&scene, OLD, NEW, &[1, 2, 3, 4]).await;
    assert_eq!(kept(&scene, NEW).await, [1, 4]);
    assert_eq!(kept(&scene, OLD).await, [2]);
    assert_eq!(scene.store.count_pending_blobs().await.unwrap(), 0);
    // The new quilt has the blocked file too, so it is repacked in turn.
    assert_eq!(blocked_patches(&scene).await, BTreeSet::from([content(OLD, 3), content(NEW, 3)]));
    assert!(scene.store.has_blocked_deleted_file(&blob(NEW)).await.unwrap());
}

async fn blocks_follow_repacked_files(on: Backend) {
    let scene = with_quilt(on).await;
    let ids_of = |files: &[u8]| {
        BTreeSet::from_iter(files.iter().flat_map(|&n| [content(OLD, n), content(NEW, n)]))
    };
    let unblock = |id: ContentId| Action::Unblock(vec![RemovalTarget::from(id)]);
    block(&scene, content(OLD, 1)).await;
    let events = repack(&scene, OLD, NEW, &[1, 2]).await;
    assert_eq!(events[0], Change::Block(vec![content(NEW, 1)]));
    assert!(!scene.store.has_blocked_deleted_file(&blob(OLD)).await.unwrap());

    for (blocked_in, unblocked_in) in [(OLD, NEW), (NEW, OLD)] {
        block(&scene, content(blocked_in, 2)).await;
        assert_eq!(blocked_patches(&scene).await, ids_of(&[1, 2]));
        commit(&scene, unblock(content(unblocked_in, 2))).await;
        assert_eq!(blocked_patches(&scene).await, ids_of(&[1]));
    }

    let whole = ContentId::Blob(blob(OLD));
    block(&scene, whole).await;
    assert!(blocked_patches(&scene).await.contains(&content(NEW, 2)));
    commit(&scene, unblock(whole)).await;
    assert_eq!(blocked_patches(&scene).await, ids_of(&[1]), "a file's own block stays");
}

async fn the_block_of_a_quilt_covers_its_successors_and_does_not_spread(on: Backend) {
    let scene = with_quilt(on).await;
    let whole = |quilt| ContentId::Blob(blob(quilt));
    let unblock = || Action::Unblock(vec![RemovalTarget::from(whole(OLD))]);
    let files = [1, 2, 3, 4];
    block(&scene, whole(OLD)).await;
    assert!(old_quilt(&scene).await.is_blocked);
    assert_eq!(repack(&scene, OLD, NEW, &files).await[0], Change::Block(vec![whole(NEW)]));
    commit(&scene, unblock()).await;
    assert!(scene.store.list_blocks(&[], 99).await.unwrap().is_empty());

    block(&scene, whole(OLD)).await;
    repack(&scene, NEW, NEWEST, &files).await;
    let blocks = scene.store.list_blocks(&[], 99).await.unwrap();
    assert!(blocks.iter().any(|blocked| blocked.content.id() == whole(NEWEST)));
    assert!(blocks.iter().all(|blocked| blocked.content.cid().is_none()), "{blocks:?}");
    commit(&scene, unblock()).await;
    assert!(scene.store.list_blocks(&[], 99).await.unwrap().is_empty());
}

async fn pins_and_purges_follow_repacked_files(on: Backend) {
    let scene = with_quilt(on).await;
    let pin_old = || Action::Pin { ids: vec![blob(OLD)], note: "launch".to_owned() };
    commit(&scene, pin_old()).await;
    let events = repack(&scene, OLD, NEW, &[1, 2, 3, 4]).await;
    assert_eq!(events[1], Change::Pin(vec![blob(NEW)]), "before any name points to it");
    assert_eq!(events.last(), Some(&Change::Unpin(vec![blob(OLD)])));
    assert_eq!(scene.store.pin(&blob(NEW)).await.unwrap().unwrap().note, "launch");

    commit(&scene, Action::Unpin(vec![blob(OLD)])).await;
    assert!(scene.store.list_pins(&[], 9).await.unwrap().is_empty());
    for quilt in [OLD, NEW] {
        let events = commit(&scene, Action::Purge(Purge::Ids(vec![blob(quilt)]))).await;
        assert_eq!(events, [purge_of(&[OLD, NEW])]);
    }
    assert_eq!(commit(&scene, pin_old()).await, [Change::Pin(vec![blob(NEW)])]);
}

async fn a_pin_covers_the_files_that_stayed_behind(on: Backend) {
    let scene = with_quilt(on).await;
    repack(&scene, OLD, NEW, &[1]).await;
    let pin = Action::Pin { ids: vec![blob(OLD)], note: String::new() };
    let events = commit_with_pin_limit(&scene, pin, 2).await;
    assert_eq!(events, [Change::Pin(vec![blob(OLD), blob(NEW)])]);
}

async fn an_unneeded_version_does_not_cancel_a_forced_repack(on: Backend) {
    let scene = with_quilt(on).await;
    scene.upload("copy", 3, 0).await;
    scene.store.run("UPDATE blobs SET spool = ''").await;
    block(&scene, content(OLD, 3)).await;
    delete(&scene, "3").await;
    assert!(!scene.store.has_blocked_deleted_file(&blob(OLD)).await.unwrap());

    scene.upload("copy", 5, 0).await;
    scene.certify(5, &[(5, ContentId::Blob(blob(5)))], 40, 0).await;
    assert!(scene.store.has_blocked_deleted_file(&blob(OLD)).await.unwrap());
    assert_eq!(kept(&scene, OLD).await, [1, 2, 4]);
}
