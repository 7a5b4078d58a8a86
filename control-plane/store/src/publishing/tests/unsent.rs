//! Plain uploads in a vault that has server-side encryption by the time they are due.

use super::*;
use crate::{
    files::{
        FileChange,
        model::{Encryption, WrappedKey},
    },
    testing::add_vault,
};

on_both!(
    plain_text_is_rejected_until_its_ciphertext_replaces_it,
    a_quilt_that_was_built_before_the_replacement_is_not_sent,
    a_failed_upload_needs_encryption_when_it_is_retried,
    stored_and_blocked_uploads_are_not_replaced,
    a_twin_in_a_plain_vault_keeps_the_shared_spool_entry,
);

pub(super) const ENCRYPT: &str =
    "UPDATE vaults SET server_side_encryption = 1 WHERE name = 'photos'";

/// Replaces an upload with the ciphertext `blob(9)`.
pub(super) async fn replace(scene: &Scene, plain: &PendingBlob) {
    let ciphertext = ReceivedBlob {
        id: blob(9),
        length: 300,
        digest: [9; 32],
        cid: Some(copies::cid(9)),
        chunk_hashes: Vec::new(),
        spool: "ciphertext".to_owned(),
        epochs: 0,
    };
    let encryption = Encryption {
        key: WrappedKey { id: "key".into(), master_key_id: "master".into(), bytes: vec![7] },
        size: plain.length,
        digest: plain.digest,
        cid: Some(copies::cid(1)),
        ciphertext_digest: Some(ciphertext.digest),
    };
    let store = &scene.store;
    store.replace_with_ciphertext(scene.fence, plain, &ciphertext, &encryption).await.unwrap();
}

async fn plain_text_is_rejected_until_its_ciphertext_replaces_it(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.upload("a", 1, 7).await;
    scene.upload("twin", 1, 0).await;
    scene.store.run(ENCRYPT).await;
    assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Outdated);
    assert_eq!(scene.store.count_plain_text_files(&scene.vault.id).await.unwrap(), 0);
    assert_eq!(scene.store.count_unsent_plain_files(&scene.vault.id).await.unwrap(), (2, 0));

    let plain = scene.open().await.remove(0);
    assert!(plain.needs_encryption);
    for _repetition in 0..2 {
        replace(&scene, &plain).await;
        let expected = PendingBlob {
            id: key(9),
            length: 300,
            digest: [9; 32],
            media_type: "application/octet-stream".to_owned(),
            spool: "ciphertext".to_owned(),
            needs_encryption: false,
            ..plain.clone()
        };
        assert_eq!(scene.open().await, [expected]);
    }
    for name in ["a", "twin"] {
        let version = scene.version(name).await;
        assert_eq!((version.number, version.size, version.digest), (1, 100, Some([1; 32])));
        assert_eq!(version.stored.content, Some(ContentId::Blob(blob(9))));
    }
    assert_eq!(scene.store.release_retained_uploads().await.unwrap(), ["place of a"]);
    assert_eq!(scene.begin(9, 0).await, BeginAttemptOutcome::Started);
}

async fn a_quilt_that_was_built_before_the_replacement_is_not_sent(on: Backend) {
    let scene = scene(on, false, true).await;
    scene.upload("a", 1, 0).await;
    scene.store.run(ENCRYPT).await;
    replace(&scene, &scene.open().await[0]).await;
    let quilt = [key(5)];
    let uploads = [key(1), key(9)];
    let attempt =
        PublishAttempt { uploads: &uploads, ..attempts::attempt(&scene, &quilt, "one", 0) };
    let outcome = scene.store.begin_attempt(scene.fence, &attempt).await.unwrap();
    assert_eq!(outcome, BeginAttemptOutcome::Outdated);
}

async fn a_failed_upload_needs_encryption_when_it_is_retried(on: Backend) {
    let scene = scene(on, false, false).await;
    let vault = &scene.vault.id;
    scene.upload("a", 1, 0).await;
    assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Started);
    scene.store.run(ENCRYPT).await;
    assert_eq!(scene.store.count_plain_text_files(vault).await.unwrap(), 1, "it is in flight");
    assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Outdated, "no failover");
    scene.give_up(1, "the publisher is down").await;
    assert_eq!(scene.store.count_unsent_plain_files(vault).await.unwrap(), (1, 1));
    scene.store.retry_uploads(vault, None, &Author::internal("test")).await.unwrap();
    assert!(scene.open().await[0].needs_encryption);
}

async fn stored_and_blocked_uploads_are_not_replaced(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.upload("stored", 1, 0).await;
    scene.upload("blocked", 2, 0).await;
    scene.store.run(ENCRYPT).await;
    let uploads = scene.open().await;
    scene.certify(1, &[(1, ContentId::Blob(blob(1)))], 40, 0).await;
    let block = "INSERT INTO blocks (content, reason, blocked_by, blocked_at_ms) \
                 SELECT id, '', '', 1 FROM blobs WHERE spool <> ''";
    scene.store.run(block).await;
    for upload in &uploads {
        replace(&scene, upload).await;
    }
    for name in ["stored", "blocked"] {
        assert_eq!(scene.version(name).await.encryption, None, "{name}");
    }
    assert!(scene.store.is_upload_blocked(key(2)).await.unwrap());
}

async fn a_twin_in_a_plain_vault_keeps_the_shared_spool_entry(on: Backend) {
    let scene = scene(on, false, false).await;
    let store = &scene.store;
    scene.upload("a", 1, 0).await;
    scene.upload("twin", 1, 0).await;
    let safe = add_vault(store, "safe").await;
    store.run("UPDATE vaults SET server_side_encryption = 1 WHERE name = 'safe'").await;
    let name = FileName::parse("a").unwrap();
    let id = store.find_file_by_name("photos", &name).await.unwrap().unwrap().id;
    let change = FileChange { vault: Some(safe), ..FileChange::default() };
    store.update_file(&id, 0, change, &Author::internal("test")).await.unwrap().unwrap();

    let moved = scene.open().await.into_iter().find(|it| it.needs_encryption).unwrap();
    replace(&scene, &moved).await;
    assert!(store.file(&id).await.unwrap().unwrap().current.encryption.is_some());
    assert!(store.release_retained_uploads().await.unwrap().is_empty());
    assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Started);
}
