//! The worker that runs bulk jobs, one step for each API key in turn.
//!
//! A job runs on the control plane that accepted it. If that one stops, or a step fails, the lease expires and any control plane
//! resumes the job from its saved progress.

#[cfg(test)]
mod tests;

use std::{
    collections::{HashSet, VecDeque},
    sync::Arc,
    time::Duration,
};

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};
use wcdn_proto::BlobId;
use wcdn_store::{
    Store, StoreError,
    files::log_change::FileDeletion,
    log::{
        LogRequestRefused,
        model::{Action, Request},
    },
    purge::bulk::{
        SubmitJobOutcome,
        model::{BulkBatch, BulkJob, FileScanCursor, RemainingWork},
    },
    vaults::VaultRefused,
};

use super::{Log, LogError};
use crate::jobs::{Clock, Job, Jobs, Next, record_item, report_backlog};

/// Interval between renewals of all held leases, and between checks for jobs with an expired lease.
const JOB_LEASE_RENEWAL_INTERVAL: Duration = Duration::from_secs(3);

/// Interval between saves of a purge's progress. Each save renews the lease.
const PROGRESS_SAVE_INTERVAL: Duration = Duration::from_secs(2);

/// Number of blob IDs that a purge remembers in order to skip repeats. Forgetting one only purges and counts it again.
const MAX_PURGE_DEDUP_BLOB_IDS: usize = 100_000;

/// The jobs that this control plane runs.
#[derive(Debug, Default)]
pub(super) struct BulkJobQueue {
    runs: Mutex<VecDeque<RunningJob>>,
    wake: Notify,
    finished: watch::Sender<()>,
}

/// A job, and the state of it that is not stored.
#[derive(Debug)]
struct RunningJob {
    job: BulkJob,
    seen: HashSet<BlobId>,
    saved_at: Instant,
    /// The number of files that the job had deleted at its last attempt to delete the vault.
    deleted_before: Option<u64>,
}

/// The state of the worker between its steps.
struct BulkWorker {
    log: Log,
    store: Store,
    /// Whether to claim jobs whose lease has not expired.
    claims_all: bool,
    claim_at: Instant,
    clock: Clock,
}

impl BulkWorker {
    /// Runs one step of the next job.
    async fn step(&mut self) -> Next {
        if self.claim_at <= self.clock.now() {
            self.renew_and_claim().await;
        }
        let Self { log, store, .. } = &*self;
        report_backlog(log.queue.runs.lock().len() as u64);
        let Some(mut run) = log.queue.next() else {
            return Next::After(self.claim_at.saturating_duration_since(self.clock.now()));
        };
        let continues = match log.paced(log.run_job_step(store, &mut run)).await {
            Err(LogError::Refused(LogRequestRefused::Superseded)) => Ok(false),
            result => result,
        };
        // A failed job resumes when its lease expires.
        if record_item(&run.job.lease.job, continues) == Some(true) {
            log.queue.runs.lock().push_back(run);
        }
        Next::More
    }

    async fn renew_and_claim(&mut self) {
        let Self { log, store, .. } = &*self;
        let leases = Vec::from_iter(log.queue.runs.lock().iter().map(|run| run.job.lease.clone()));
        record_item("renewing leases", store.renew_leases(&leases).await);
        let claimed = store.in_time(store.claim_jobs(self.claims_all)).await;
        for job in record_item("claiming operations", claimed).unwrap_or_default() {
            log.queue.add(job);
        }
        self.claims_all = false;
        self.claim_at = self.clock.now() + JOB_LEASE_RENEWAL_INTERVAL;
    }
}

impl BulkJobQueue {
    fn add(&self, job: BulkJob) {
        let mut runs = self.runs.lock();
        runs.retain(|run| run.job.lease.job != job.lease.job);
        runs.push_back(RunningJob {
            job,
            seen: HashSet::new(),
            saved_at: Instant::now(),
            deleted_before: None,
        });
        self.wake.notify_one();
    }

    /// Takes the next job, and moves the other jobs of its API key behind those of all other keys.
    fn next(&self) -> Option<RunningJob> {
        let mut runs = self.runs.lock();
        let next = runs.pop_front()?;
        runs.make_contiguous().sort_by_key(|run| run.job.by.name == next.job.by.name);
        Some(next)
    }
}

impl From<StoreError> for LogError {
    fn from(error: StoreError) -> Self {
        Self::Store(Arc::new(error))
    }
}

impl Log {
    /// Stores and starts a job. Returns the ID that its change will have.
    pub(crate) async fn submit_bulk_job(
        &self,
        store: &Store,
        job: BulkJob,
    ) -> Result<String, LogError> {
        match store.submit_job(job).await?.map_err(LogError::Refused)? {
            SubmitJobOutcome::Running(id) => Ok(id),
            SubmitJobOutcome::Leased(job) => {
                let id = job.lease.job.clone();
                self.queue.add(*job);
                Ok(id)
            }
        }
    }

    /// Returns a receiver that is notified when this control plane finishes a job.
    pub(crate) fn subscribe_finished_jobs(&self) -> watch::Receiver<()> {
        self.queue.finished.subscribe()
    }

    pub(super) fn add_bulk_worker(&self, store: &Store, jobs: &Jobs) {
        let worker = BulkWorker {
            log: self.clone(),
            store: store.clone(),
            // No other process uses a SQLite file, so its leases are left over from before the restart.
            claims_all: !store.is_shared(),
            claim_at: jobs.clock().now(),
            clock: jobs.clock().clone(),
        };
        let job = Job::new("run-bulk-operations", worker, |worker| worker.step().boxed());
        jobs.add(job.woken_by(|worker| worker.log.queue.wake.notified().boxed()));
    }

    /// Reads one page, deletes one batch or publishes one batch. Returns whether the job continues here.
    async fn run_job_step(&self, store: &Store, run: &mut RunningJob) -> Result<bool, LogError> {
        if run.saved_at.elapsed() >= PROGRESS_SAVE_INTERVAL {
            if !store.save_job(&run.job).await? {
                return Ok(false);
            }
            run.saved_at = Instant::now();
        }
        let job = &mut run.job;
        let has_events = !job.names.is_empty() || !job.blobs.is_empty();
        if !job.fits_one_batch() || has_events && matches!(job.task, RemainingWork::Delete { .. }) {
            let (action, by) = (Action::Batch(self.next_batch(job).into()), job.by.clone());
            let change = self.append(Request { action, by, token: None }).await?;
            job.summary.spared += change.spared;
            return Ok(true);
        }
        match &mut job.task {
            RemainingWork::Purge { selector, cursor } => {
                let mut claims =
                    store.in_time(store.next_page_of_selected_blobs(selector, cursor)).await?;
                if run.seen.len() > MAX_PURGE_DEDUP_BLOB_IDS {
                    run.seen.clear();
                }
                claims.retain(|id, _| run.seen.insert(*id));
                job.summary.ids += claims.len() as u64;
                job.blobs.extend(store.evictable_blobs(&selector.reach, &claims).await?);
                if *cursor == FileScanCursor::End {
                    job.task = RemainingWork::Flush;
                }
                Ok(true)
            }
            RemainingWork::Delete { .. } => {
                run.saved_at = Instant::now();
                Ok(store.delete_batch(job).await?)
            }
            RemainingWork::Flush if job.removes.is_some() => {
                self.delete_emptied_vault(store, run).await
            }
            RemainingWork::Flush => self.finish_job(job).await,
        }
    }

    /// Takes a job's next batch. A purge without `force` skips blobs that were pinned after it started.
    fn next_batch(&self, job: &mut BulkJob) -> BulkBatch {
        let mut batch = job.take_batch();
        if !job.force {
            let state = self.state.read();
            batch.blobs.retain(|id| !state.pins().contains(id));
        }
        batch
    }

    /// Deletes the emptied vault, or scans it again if files were added meanwhile.
    async fn delete_emptied_vault(
        &self,
        store: &Store,
        run: &mut RunningJob,
    ) -> Result<bool, LogError> {
        let job = &mut run.job;
        let Some(vault) = job.removes.take() else { return Ok(true) };
        match store.in_time(store.remove_vault(&vault, &job.by)).await? {
            Err(VaultRefused::NotEmpty { files }) if run.deleted_before == Some(job.deleted) => {
                tracing::error!(
                    job = job.lease.job,
                    %vault,
                    files,
                    "vault not deleted: it is not empty, but a full scan deleted no file; repeat the request"
                );
            }
            Err(VaultRefused::NotEmpty { .. }) => {
                run.deleted_before = Some(job.deleted);
                let deletion = FileDeletion::OfVault(vault.clone());
                job.task = RemainingWork::Delete {
                    deletion,
                    created_until_ms: None,
                    from: Vec::new(),
                    trashed_in: None,
                };
                job.removes = Some(vault);
            }
            _ => {
                let by = job.by.clone();
                self.append(Request { action: Action::MoveNames, by, token: None }).await?;
            }
        }
        Ok(true)
    }

    /// Commits the last batch under the job's ID.
    async fn finish_job(&self, job: &mut BulkJob) -> Result<bool, LogError> {
        let (summary, completes) = (Some(job.summary.clone()), Some(job.lease.clone()));
        let action = Action::Batch(BulkBatch { summary, completes, ..self.next_batch(job) }.into());
        let request = Request { action, by: job.by.clone(), token: job.token.clone() };
        match self.append(request.clone()).await {
            Ok(change) if change.id == job.lease.job => {}
            // Another request has used the token since the job started.
            Ok(_) | Err(LogError::Refused(LogRequestRefused::TokenReused { .. })) => {
                self.append(Request { token: None, ..request }).await?;
            }
            Err(error) => return Err(error),
        }
        self.queue.finished.send_replace(());
        Ok(false)
    }
}
