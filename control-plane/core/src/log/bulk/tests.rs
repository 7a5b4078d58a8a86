use std::collections::BTreeSet;

use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_gossip::frame::SigningKey;
use wcdn_proto::{Change, Purge};
use wcdn_store::{
    files::{
        FileChange,
        log_change::Selector,
        model::{FileId, FileName},
    },
    log::{Most, model::CommittedChange},
    now_ms,
    purge::bulk::model::BulkSummary,
    vaults::model::{VaultId, VaultScope},
};

use super::*;
use crate::{
    fixtures::seed,
    log::{LogLimits, OnCommit},
    metrics::Metrics,
    testing::{Backend, StoreExt as _, add_file, add_vault, on_both, wait_for_blocked},
};

on_both!(
    a_large_purge_reaches_the_log_in_small_batches_and_is_one_change,
    a_deletion_resumes_after_a_crash_and_purges_every_blob,
    emptying_keeps_later_uploads_and_a_repeated_request_joins_the_job,
    an_upload_during_a_deletion_becomes_a_new_file_that_is_kept,
    emptying_deletes_changed_files_and_keeps_files_that_are_moved_in,
    a_vault_is_scanned_again_as_long_as_files_are_deleted,
    only_held_leases_are_renewed,
);

/// The events that a log has committed.
#[derive(Default)]
struct Published {
    blobs: BTreeSet<BlobId>,
    names: usize,
    /// The most frames of one transaction.
    most_frames: usize,
}

async fn start(store: &Store) -> (Log, Arc<Mutex<Published>>) {
    let published = Arc::new(Mutex::new(Published::default()));
    let sink = Arc::clone(&published);
    let on_commit: OnCommit = Box::new(move |commit| {
        let mut sink = sink.lock();
        sink.most_frames = sink.most_frames.max(commit.frames.len());
        for frame in commit.frames {
            for (_, change) in frame.events().iter() {
                match change {
                    Change::Purge(Purge::Ids(ids)) => sink.blobs.extend(ids),
                    Change::Names(names) => sink.names += names.len(),
                    _ => {}
                }
            }
        }
    });
    let key = Arc::new(SigningKey::from_seed(&[7; 32]));
    let limits = LogLimits { max_waiting: 9, most: Most { blocks: 1, pins: 1, keys: 1 } };
    let (tasks, shutdown) = (TaskTracker::new(), CancellationToken::new());
    let log = Log::start(store.clone(), key, limits, on_commit, Metrics::new().0, shutdown, &tasks);
    (log.await.unwrap(), published)
}

/// Runs the worker until a job has finished, and returns the change of job `id`.
async fn finish(log: &Log, store: &Store, id: &str) -> CommittedChange {
    let mut finished = log.subscribe_finished_jobs();
    let tasks = TaskTracker::new();
    let stop = CancellationToken::new();
    let jobs = Jobs::new(store.clone(), &"test".parse().unwrap(), tasks.clone(), stop.clone());
    log.add_bulk_worker(store, &jobs);
    finished.changed().await.unwrap();
    stop.cancel();
    tasks.close();
    tasks.wait().await;
    assert!(store.running_job(id).await.unwrap().is_none());
    store.change(id).await.unwrap().unwrap().0
}

fn emptying(vault: &VaultId, now_ms: u64) -> BulkJob {
    BulkJob::for_deletion(
        crate::testing::author("test"),
        FileDeletion::OfVault(vault.clone()),
        now_ms,
    )
}

async fn a_large_purge_reaches_the_log_in_small_batches_and_is_one_change(on: Backend) {
    let (_fresh, store) = on.store().await;
    seed(&store, "ann", 0, 1_000).await;
    seed(&store, "ben", 1_000, 10).await;
    let (log, published) = start(&store).await;
    let reach = VaultScope::Only { owners: vec!["ann".to_owned()], vaults: Vec::new() };
    let task =
        RemainingWork::Purge { selector: Selector::all(reach), cursor: FileScanCursor::Start };
    let summary = BulkSummary::from_action(&Action::Purge(Purge::All));
    let job = BulkJob::new(crate::testing::author("test"), summary, task, 1);
    let job = BulkJob { token: Some("deploy".to_owned()), ..job };
    let id = log.submit_bulk_job(&store, job.clone()).await.unwrap();
    let lease = wcdn_store::purge::bulk::model::BulkJobLease::new("chg_retry".to_owned());
    assert_eq!(
        log.submit_bulk_job(&store, BulkJob { lease, ..job }).await.unwrap(),
        id,
        "a retry joins it"
    );
    let change = finish(&log, &store, &id).await;
    assert_eq!((change.ids, change.last), (1_000, log.head()));
    assert_eq!(store.unsettled(0, 9).await.unwrap(), [change]);
    let published = published.lock();
    assert_eq!((published.blobs.len(), published.most_frames), (1_000, 10));
}

async fn a_deletion_resumes_after_a_crash_and_purges_every_blob(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = seed(&store, "ann", 0, 200).await;
    let mut job = BulkJob { removes: Some(vault.clone()), ..emptying(&vault, now_ms()) };
    store.submit_job(job.clone()).await.unwrap().unwrap();
    // The process stops after deleting a batch, before the log has its events.
    assert!(store.delete_batch(&mut job).await.unwrap());
    assert!(store.claim_jobs(false).await.unwrap().is_empty(), "the lease is still valid");
    store.run("UPDATE bulk_jobs SET until_ms = 0").await;
    let (log, published) = start(&store).await;
    let change = finish(&log, &store, &job.lease.job).await;
    assert_eq!((change.kind.as_str(), change.ids), ("file.delete", 200));
    assert!(store.vault("ann").await.unwrap().is_none());
    assert!(!store.delete_batch(&mut job).await.unwrap(), "the old holder is fenced off");
    let published = published.lock();
    assert_eq!(published.blobs.len(), 200);
    assert!(published.names >= 200 && published.most_frames <= 12, "{}", published.most_frames);
}

async fn emptying_keeps_later_uploads_and_a_repeated_request_joins_the_job(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = seed(&store, "ann", 0, 100).await;
    let (log, _) = start(&store).await;
    let id = log.submit_bulk_job(&store, emptying(&vault, 0)).await.unwrap();
    assert_eq!(log.submit_bulk_job(&store, emptying(&vault, 5)).await.unwrap(), id);
    let later = add_file(&store, &vault, "later", 1).await;
    finish(&log, &store, &id).await;
    assert!(store.file(&later).await.unwrap().is_some());
    assert_eq!(store.vault("ann").await.unwrap().unwrap().files, 1);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_purge_is_committed_while_a_deletion_batch_is_stuck() {
    let (fresh, store) = Backend::Postgres.store().await;
    let vault = seed(&store, "ann", 0, 100).await;
    let (log, _) = start(&store).await;
    let id = log.submit_bulk_job(&store, emptying(&vault, now_ms())).await.unwrap();
    let other = fresh.open().await;
    let mut blocker = other.write().await.unwrap();
    sqlx::query("UPDATE vaults SET files = files").execute(&mut *blocker).await.unwrap();
    let purge = async {
        wait_for_blocked(&other, 1).await;
        let action = Action::Purge(Purge::Ids(vec![BlobId::from_bytes([1; 32])]));
        let change =
            log.append(Request { action, by: crate::testing::author("ben"), token: None }).await;
        blocker.commit().await.unwrap();
        change.unwrap()
    };
    let (emptied, purged) = tokio::join!(finish(&log, &store, &id), purge);
    assert_eq!((purged.last.seq, emptied.ids), (1, 100));
}

async fn an_upload_during_a_deletion_becomes_a_new_file_that_is_kept(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (log, _) = start(&store).await;
    for (name, by_id, byte) in
        [("ann", true, 1), ("ben", true, 2), ("cy", false, 1), ("di", false, 2)]
    {
        let vault = add_vault(&store, name).await;
        let old = add_file(&store, &vault, "a", 1).await;
        store.run("UPDATE files SET created_at_ms = 1").await;
        let deletion = if by_id {
            FileDeletion::Files(vec![old.clone()])
        } else {
            FileDeletion::OfVault(vault.clone())
        };
        assert!(!store.is_being_deleted(&old).await.unwrap());
        let id = log
            .submit_bulk_job(
                &store,
                BulkJob::for_deletion(crate::testing::author("test"), deletion, 5),
            )
            .await
            .unwrap();
        assert!(store.is_being_deleted(&old).await.unwrap());
        let new = add_file(&store, &vault, "a", byte).await;
        assert_eq!(add_file(&store, &vault, "a", byte).await, new);
        finish(&log, &store, &id).await;
        assert!(store.file(&old).await.unwrap().is_none(), "{name}");
        assert_eq!(store.file(&new).await.unwrap().unwrap().current.number, 1, "{name}");
        let vault = store.vault(name).await.unwrap().unwrap();
        assert_eq!((vault.files, vault.bytes), (1, 10), "{name}");
    }
}

async fn emptying_deletes_changed_files_and_keeps_files_that_are_moved_in(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, by) = (seed(&store, "ann", 0, 100).await, crate::testing::author("test"));
    seed(&store, "ben", 100, 1).await;
    let file =
        |n: u32| format!("fil_0000000000000000{}", 10_000_000 + n).parse::<FileId>().unwrap();
    let mut job = emptying(&vault, 5);
    store.submit_job(job.clone()).await.unwrap().unwrap();
    assert!(store.delete_batch(&mut job).await.unwrap());
    for (n, change) in [
        (97, FileChange { name: FileName::parse("0").ok(), ..FileChange::default() }),
        (98, FileChange { tags: Some(vec!["a".to_owned()]), ..FileChange::default() }),
        (100, FileChange { vault: Some(vault), ..FileChange::default() }),
    ] {
        store.update_file(&file(n), 0, change, &by).await.unwrap().unwrap();
    }
    store.set_trashed(&file(99), true, &by).await.unwrap().unwrap();
    while !matches!(job.task, RemainingWork::Flush) {
        assert!(store.delete_batch(&mut job).await.unwrap());
    }
    assert_eq!(job.deleted, 100);
    assert!(store.file(&file(100)).await.unwrap().is_some());
}

async fn a_vault_is_scanned_again_as_long_as_files_are_deleted(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (log, _) = start(&store).await;
    for (name, is_miscounted) in [("ann", false), ("ben", true)] {
        let vault = add_vault(&store, name).await;
        let job = BulkJob { removes: Some(vault.clone()), ..emptying(&vault, 5) };
        log.submit_bulk_job(&store, job).await.unwrap();
        let mut run = log.queue.next().unwrap();
        if is_miscounted {
            store.run("UPDATE vaults SET files = 1").await;
        }
        // Each of three attempts to delete the vault finds one new file.
        let mut uploads = 1..4;
        while log.run_job_step(&store, &mut run).await.unwrap() {
            if matches!(run.job.task, RemainingWork::Flush)
                && let Some(byte) = uploads.next()
            {
                add_file(&store, &vault, "late", byte).await;
            }
        }
        assert_eq!(run.job.deleted, 3);
        assert_eq!(store.vault(name).await.unwrap().is_some(), is_miscounted);
    }
}

async fn only_held_leases_are_renewed(on: Backend) {
    let (_fresh, store) = on.store().await;
    for n in 0..3 {
        store.submit_job(emptying(&VaultId::new(n), 5)).await.unwrap().unwrap();
    }
    let mut leases =
        Vec::from_iter(store.claim_jobs(true).await.unwrap().into_iter().map(|job| job.lease));
    store.run("UPDATE bulk_jobs SET until_ms = 0").await;
    leases[0].holder = "former".to_owned();
    store.renew_leases(&leases).await.unwrap();
    let expired = store.claim_jobs(false).await.unwrap();
    assert_eq!(Vec::from_iter(expired.iter().map(|job| &job.lease.job)), [&leases[0].job]);
}

#[test]
fn keys_take_turns_however_many_jobs_they_have() {
    let queue = BulkJobQueue::default();
    for (n, key) in (0..).zip(["ann", "ann", "ann", "ben"]) {
        let job = BulkJob { by: crate::testing::author(key), ..emptying(&VaultId::new(1), 5) };
        queue.add(BulkJob { deleted: n, ..job });
    }
    let turns = [(); 7].map(|()| {
        let run = queue.next().unwrap();
        let n = run.job.deleted;
        queue.runs.lock().push_back(run);
        n
    });
    assert_eq!(turns, [0, 3, 1, 3, 2, 3, 0]);
}
