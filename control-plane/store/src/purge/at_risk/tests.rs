use std::{sync::Arc, time::Duration};

use wcdn_gossip::frame::SigningKey;
use wcdn_proto::{BlobId, Change, ContentId, Purge, QuiltPatchId};

use crate::{
    Store,
    files::{log_change::FileDeletion, model::FileId},
    jobs::FencingToken,
    log::{
        LogRequestRefused, Most,
        model::{Action, Request},
    },
    now_ms,
    publishing::epoch::{EpochClock, SavedEpoch},
    purge::bulk::model::{BulkBatch, BulkSummary},
    testing::{Backend, StoreExt as _, add_file, add_vault, author, on_both},
};

on_both!(
    purges_spare_only_the_current_files_of_renewing_vaults,
    content_is_spared_once_the_estimated_epoch_reaches_its_end,
    a_full_purge_is_rejected_until_the_content_is_missing_everywhere,
    a_deletion_purges_an_expired_quilt_only_with_its_last_file,
);

const DAY_MS: u64 = 86_400_000;

/// The purges that a change sent to edges, and the number of blobs that it spared.
type Applied = (Vec<Purge>, u64);

fn blob(n: u8) -> BlobId {
    BlobId::from_bytes([n; 32])
}

fn ids(numbers: &[u8]) -> Purge {
    Purge::Ids(numbers.iter().copied().map(blob).collect())
}

/// Makes the vault "ann" renew, and certifies every upload until epoch 9.
async fn certify_all(store: &Store) {
    store.run("UPDATE vaults SET renews = 1 WHERE name = 'ann'").await;
    store.run("UPDATE blobs SET state = 3, spool = '', end_epoch = 9").await;
}

async fn expire_all(store: &Store) -> FencingToken {
    let job = store.take_job("storing", "test", Duration::from_secs(600)).await;
    let fence = job.unwrap().unwrap();
    store.expire_blobs(fence, 9).await.unwrap();
    fence
}

async fn apply(store: &Store, action: Action) -> Result<Applied, LogRequestRefused> {
    let key = Arc::new(SigningKey::from_seed(&[7; 32]));
    let most = Most { blocks: 1, pins: 1, keys: 1 };
    let request = Request { action, by: author("test"), token: None };
    let mut committed = store.append(&key, most, &[request]).await.unwrap();
    let change = committed.outcomes.remove(0)?;
    let (saved, _) = store.change(&change.id).await.unwrap().unwrap();
    assert_eq!(saved, change);
    let events = committed.frames.iter().flat_map(|frame| frame.events().changes.clone());
    let purges = events.filter_map(|event| match event {
        Change::Purge(purge) => Some(purge),
        _ => None,
    });
    Ok((purges.collect(), change.spared))
}

async fn purges_spare_only_the_current_files_of_renewing_vaults(on: Backend) {
    let (_fresh, store) = on.store().await;
    let renewing = add_vault(&store, "ann").await;
    let other = add_vault(&store, "ben").await;
    add_file(&store, &renewing, "overwritten", 1).await;
    add_file(&store, &renewing, "trashed", 2).await;
    add_file(&store, &renewing, "current", 3).await;
    add_file(&store, &other, "not renewing", 4).await;
    certify_all(&store).await;
    expire_all(&store).await;
    add_file(&store, &renewing, "overwritten", 5).await;
    // The name serves the first version until its successor is stored.
    assert_eq!(apply(&store, Action::Purge(ids(&[1]))).await, Ok((Vec::new(), 1)));
    store.run("UPDATE blobs SET state = 3, spool = '', end_epoch = 20 WHERE state = 1").await;
    store.run("UPDATE files SET trashed_at_ms = 1 WHERE folded = 'trashed'").await;

    let blobs = Vec::from_iter((1..=4).map(blob));
    let content = Vec::from_iter(blobs.iter().map(|id| ContentId::Blob(*id).into()));
    let purge = Action::Purge(Purge::Ids(blobs.clone()));
    // The job's earlier batches have spared two blobs.
    let summary = BulkSummary { spared: 2, ..BulkSummary::from_action(&purge) };
    let last_batch = BulkBatch { blobs, summary: Some(summary), ..BulkBatch::default() };
    for (action, spared) in [
        (purge, 1),
        (Action::ForcedPurge(ids(&[1, 2, 3, 4])), 1),
        (Action::PurgeContent { content, force: true }, 1),
        (Action::Batch(Box::new(last_batch)), 3),
    ] {
        assert_eq!(apply(&store, action).await, Ok((vec![ids(&[1, 2, 4])], spared)));
    }
    assert_eq!(apply(&store, Action::Purge(ids(&[3]))).await, Ok((Vec::new(), 1)));
}

async fn content_is_spared_once_the_estimated_epoch_reaches_its_end(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = add_vault(&store, "ann").await;
    add_file(&store, &vault, "a", 1).await;
    certify_all(&store).await;
    let end_epoch_8_at = async |ends_at_ms| {
        let clock = EpochClock::without_schedule(8, 14 * DAY_MS, ends_at_ms);
        store.save_epoch("test", &SavedEpoch { clock, committee: Vec::new() }).await.unwrap();
    };

    end_epoch_8_at(now_ms() + DAY_MS).await;
    assert_eq!(apply(&store, Action::Purge(ids(&[1]))).await, Ok((vec![ids(&[1])], 0)));
    assert_eq!(apply(&store, Action::Purge(Purge::All)).await, Ok((vec![Purge::All], 0)));

    end_epoch_8_at(now_ms() - 60_000).await;
    assert_eq!(apply(&store, Action::Purge(ids(&[1]))).await, Ok((Vec::new(), 1)));
    let rejected = LogRequestRefused::LastCopyAtRisk { vault: "ann".to_owned() };
    assert_eq!(apply(&store, Action::Purge(Purge::All)).await, Err(rejected));
}

async fn a_full_purge_is_rejected_until_the_content_is_missing_everywhere(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = add_vault(&store, "ann").await;
    add_file(&store, &vault, "a", 1).await;
    certify_all(&store).await;
    let fence = expire_all(&store).await;
    let rejected = Err(LogRequestRefused::LastCopyAtRisk { vault: "ann".to_owned() });
    assert_eq!(apply(&store, Action::ForcedPurge(Purge::All)).await, rejected);

    store.set_blob_missing(fence, &blob(1), true).await.unwrap();
    assert_eq!(apply(&store, Action::Purge(Purge::All)).await, Ok((vec![Purge::All], 0)));

    store.set_blob_missing(fence, &blob(1), false).await.unwrap();
    assert_eq!(apply(&store, Action::Purge(Purge::All)).await, rejected);
}

async fn a_deletion_purges_an_expired_quilt_only_with_its_last_file(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = add_vault(&store, "ann").await;
    let first = add_file(&store, &vault, "a", 1).await;
    let second = add_file(&store, &vault, "b", 2).await;
    for n in [1_u8, 2] {
        let patch = QuiltPatchId::new(blob(7), u16::from(n), u16::from(n) + 1).unwrap();
        let update = sqlx::query("UPDATE blobs SET content = $1 WHERE id = $2")
            .bind(ContentId::Patch(patch).to_vec())
            .bind(blob(n).as_bytes().to_vec());
        update.execute(&store.writer).await.unwrap();
    }
    certify_all(&store).await;
    expire_all(&store).await;
    let delete = |file: FileId| Action::DeleteFiles(FileDeletion::Files(vec![file]));
    assert_eq!(apply(&store, delete(first)).await, Ok((Vec::new(), 1)));
    assert_eq!(apply(&store, delete(second)).await, Ok((vec![ids(&[7])], 0)));
}
