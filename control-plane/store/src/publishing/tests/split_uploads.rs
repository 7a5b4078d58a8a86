//! A split file follows the state of its parts.

use std::collections::BTreeSet;

use wcdn_proto::RemovalTarget;

use super::{
    withheld::{block, for_law, told, withheld},
    *,
};
use crate::{
    files::split_ids::tests::add_split_file, log::model::Action, publishing::blob_key::split_id,
};

on_both!(
    giving_up_charges_every_unconfirmed_part_once,
    encrypting_charges_every_unconfirmed_part_once,
    a_block_by_cid_covers_imported_copies_but_spares_other_files,
    a_split_file_is_certified_and_served_with_its_last_part,
    a_retried_split_file_keeps_its_certified_parts,
    an_older_control_plane_cannot_start_an_attempt_for_a_split_file,
);

/// Uploads a file of 200 bytes, and records its parts, the blobs 1 and 2.
async fn upload_film(scene: &Scene) -> BlobKey {
    let whole = BlobKey::from(split_id(&[9; 32]));
    scene
        .add_received(
            "video/mp4",
            "film",
            ReceivedBlob {
                id: whole.blob(),
                length: 200,
                digest: [9; 32],
                cid: Some(copies::cid(9)),
                spool: "entry".to_owned(),
                epochs: 0,
                chunk_hashes: Vec::new(),
            },
        )
        .await;
    for (n, offset) in [(2, 100), (1, 0), (1, 0)] {
        let part = CertifiedBlob { id: blob(n), length: 100, digest: [n; 32] };
        scene.store.add_split_part(scene.fence, whole, offset, &part).await.unwrap();
    }
    whole
}

/// Returns whether this certifies the whole file, which sends its webhook event.
async fn certify_part(scene: &Scene, whole: BlobKey, n: u8, end_epoch: u32) -> bool {
    let part = scene.store.parts_of_row(whole).await.unwrap().remove(usize::from(n) - 1);
    let mut certification = scene.certification(5, n, &[], end_epoch, 7);
    certification
        .blobs
        .push(CertificationEntry { id: part.key, content: ContentId::Blob(part.blob) });
    let mut tx = scene.store.write().await.unwrap();
    let (_, rows) = certify::mark_certified(&mut tx, &certification, sql(now_ms())).await.unwrap();
    tx.commit().await.unwrap();
    rows.contains(&whole.to_vec())
}

async fn a_split_file_is_certified_and_served_with_its_last_part(on: Backend) {
    let scene = scene(on, false, true).await;
    let store = &scene.store;
    let whole = upload_film(&scene).await;
    assert_eq!(store.count_pending_blobs().await.unwrap(), 1);
    assert!(!certify_part(&scene, whole, 2, 40).await);
    assert_eq!(scene.version("film").await.stored.state, VersionState::Received);
    assert!(certify_part(&scene, whole, 1, 41).await);
    let version = scene.version("film").await;
    assert!(version.is_split());
    assert_eq!((version.stored.state, version.stored.content), (VersionState::Certified, None));
    assert_eq!((version.stored.end_epoch, version.stored.cost_frost), (40, 14));
    assert_eq!(store.blobs_certified_since(0, 9).await.unwrap().len(), 2);

    let regions = BTreeSet::from(["eu".to_owned()]);
    for (n, unserved) in [(1, vec![blob(2)]), (2, Vec::new())] {
        assert!(scene.version("film").await.stored.served_regions.is_empty());
        store.mark_served_in_region(scene.fence, "eu", &[blob(n)]).await.unwrap();
        store.mark_served_everywhere(scene.fence, &regions, &[blob(n)]).await.unwrap();
        assert_eq!(store.unserved_blobs(9).await.unwrap(), unserved);
    }
    assert_eq!(scene.version("film").await.stored.served_regions, ["eu"]);

    assert!(!certify_part(&scene, whole, 2, 45).await, "a renewal is not announced");
    assert_eq!(scene.version("film").await.stored.end_epoch, 41);
}

async fn a_retried_split_file_keeps_its_certified_parts(on: Backend) {
    let scene = scene(on, false, false).await;
    let store = &scene.store;
    let whole = upload_film(&scene).await;
    certify_part(&scene, whole, 1, 40).await;
    assert_eq!(store.count_plain_text_files(&scene.vault.id).await.unwrap(), 1);
    let uploads = [whole];
    let attempt = PublishAttempt { blob: blob(2), ..attempts::attempt(&scene, &uploads, "one", 7) };
    assert_eq!(
        store.begin_attempt(scene.fence, &attempt).await.unwrap(),
        BeginAttemptOutcome::Started
    );
    assert_eq!(store.parts_of_row(whole).await.unwrap()[1].progress.attempts, 1);
    store.give_up_blobs(scene.fence, &blob(2), attempt.payer, &uploads, "no").await.unwrap();
    assert_eq!(scene.version("film").await.stored.state, VersionState::Failed);

    store.retry_uploads(&scene.vault.id, None, &Author::internal("test")).await.unwrap();
    assert!(scene.open().await[0].is_split());
    let parts = store.parts_of_row(whole).await.unwrap();
    assert_eq!((parts[0].state, parts[0].progress.bought_epochs), (VersionState::Certified, 5));
    assert_eq!((parts[1].state, parts[1].progress.attempts), (VersionState::Received, 0));
}

async fn an_older_control_plane_cannot_start_an_attempt_for_a_split_file(on: Backend) {
    let scene = scene(on, false, false).await;
    upload_film(&scene).await;
    let mut tx = scene.store.write().await.unwrap();
    let update = sqlx::query("UPDATE blobs SET attempts = 1, asked = 'one' WHERE spool <> ''");
    let error = update.execute(&mut *tx).await.unwrap_err().to_string();
    assert!(error.contains("split_files_need_a_newer_control_plane"), "{error}");
}

async fn a_block_by_cid_covers_imported_copies_but_spares_other_files(on: Backend) {
    let scene = scene(on, false, true).await;
    upload_film(&scene).await;
    add_split_file(&scene.store, &scene.vault.id, "copy", &[1, 2]).await;
    let part = |n| RemovalTarget::from(ContentId::Blob(blob(n)));
    let ids = [RemovalTarget::Ipfs(copies::cid(9)), part(1), part(2)];
    told(&scene, block(&ids[0])).await;
    assert_eq!(withheld(&scene).await, for_law(&ids));
    told(&scene, Action::Unblock(vec![ids[0].clone()])).await;
    assert!(withheld(&scene).await.is_empty());

    scene.upload("same bytes as the first part", 1, 0).await;
    scene.upload("in a quilt that is the second part", 3, 0).await;
    let patch = ContentId::Patch(QuiltPatchId::new(blob(2), 1, 2).unwrap());
    scene.certify(2, &[(3, patch)], 40, 0).await;
    told(&scene, block(&ids[0])).await;
    assert_eq!(withheld(&scene).await, for_law(&ids[..1]));
}

/// Uploads a split file, and starts a purchase of 7 FROST for each of its two parts.
async fn start_both_parts(scene: &Scene) -> [BlobKey; 1] {
    let uploads = [upload_film(scene).await];
    for n in [1, 2] {
        let attempt =
            PublishAttempt { blob: blob(n), ..attempts::attempt(scene, &uploads, "one", 7) };
        let outcome = scene.store.begin_attempt(scene.fence, &attempt).await.unwrap();
        assert_eq!(outcome, BeginAttemptOutcome::Started);
    }
    uploads
}

async fn giving_up_charges_every_unconfirmed_part_once(on: Backend) {
    let scene = scene(on, false, false).await;
    let uploads = start_both_parts(&scene).await;
    let payer = scene.vault.id.as_str();
    for _repetition in 0..2 {
        scene.store.give_up_blobs(scene.fence, &blob(2), payer, &uploads, "no").await.unwrap();
        assert_eq!(scene.version("film").await.stored.cost_frost, 14);
    }
}

async fn encrypting_charges_every_unconfirmed_part_once(on: Backend) {
    let scene = scene(on, false, false).await;
    let uploads = start_both_parts(&scene).await;
    scene.store.postpone_blobs(scene.fence, &uploads, "", false, now_ms()).await.unwrap();
    scene.store.run(unsent::ENCRYPT).await;
    let plain = scene.open().await.remove(0);
    for _repetition in 0..2 {
        unsent::replace(&scene, &plain).await;
        assert_eq!(scene.version("film").await.stored.cost_frost, 14);
    }
}
