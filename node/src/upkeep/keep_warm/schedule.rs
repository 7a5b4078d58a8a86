//! Runs the fetches and handovers of warm blobs, with a fair share for each owner.
//!
//! New blobs are queued at once. For all others, a sweep reports that a vault has work, and a scan then reads the
//! vault's blobs from the index in small batches, so the queue does not grow with the vault.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
    time::Duration,
};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use tokio::{
    sync::broadcast::error::RecvError,
    task::coop::consume_budget,
    time::{Instant, sleep},
};
use wcdn_daemon::fair::{Capacity, FairQueue, OwnerKey};
use wcdn_types::BlobId;

use super::{
    copies::{Copies, CopyState, Progress},
    reports::{Census, WarmReports},
};
use crate::{
    pins::{
        metrics::PinMetrics,
        retry::{Attempt, BACKOFF, jittered},
    },
    warm_index::{BlobChange, WarmBlob, WarmIndex},
};

/// The inputs and outputs of jobs.
pub(super) struct Scheduler<'a> {
    pub(super) index: &'a WarmIndex,
    pub(super) copies: &'a Copies,
    pub(super) metrics: &'a PinMetrics,
}

enum Job {
    Step(WarmBlob),
    Scan(Scan),
}

/// A position in one pass over a vault's blobs.
struct Scan {
    vault: Arc<str>,
    after: Option<BlobId>,
    /// Whether the pass includes failed fetches and handovers.
    is_retry: bool,
}

enum Outcome {
    /// The blob needs another step.
    Unfinished(WarmBlob),
    Finished(BlobId),
    /// The scan found these blobs, and continues.
    Found(Vec<WarmBlob>, Scan),
    /// The scan of this vault has ended.
    Scanned(Arc<str>),
}

struct Queue {
    jobs: FairQueue<Job>,
    /// The blobs that have a queued or running step.
    blobs: HashSet<BlobId>,
    /// The vaults that have a queued or running scan.
    scans: HashSet<Arc<str>>,
    retries: HashMap<Arc<str>, Retry>,
}

/// The backoff of one vault's failed fetches and handovers.
struct Retry {
    attempts: u32,
    due: Instant,
}

/// Number of queued blobs above which a new blob waits for a scan.
const MAX_NEW_BLOBS: usize = 1024;

/// Maximum number of blobs that one scan job queues.
const SCAN_BATCH: usize = 64;

/// How long a failed step keeps its slot, which limits the request rate during an outage.
const FAILURE_DELAY: Duration = Duration::from_secs(1);

impl Scheduler<'_> {
    /// Runs jobs until the index is dropped.
    pub(super) async fn run(&self, reports: &WarmReports) {
        let mut changes = self.index.subscribe();
        let mut census = reports.0.subscribe();
        census.mark_changed();
        let mut queue = Queue::new(self.copies.prefetcher.most());
        let mut running = FuturesUnordered::new();
        loop {
            while let Some((owner, job)) = queue.jobs.start_next() {
                running.push(async move { (owner, Box::pin(self.run_job(job)).await) });
            }
            tokio::select! {
                Some((owner, outcome)) = running.next() => queue.finish(owner, outcome),
                Ok(()) = census.changed() => queue.start_scans(&census.borrow_and_update()),
                change = changes.recv() => match change {
                    Ok(BlobChange::Page { added, removed }) => {
                        self.add(&added, &mut queue);
                        if !removed.is_empty() {
                            self.copies.warm_set().recheck_all();
                        }
                    }
                    Ok(BlobChange::Reloaded) | Err(RecvError::Lagged(_)) => {
                        self.copies.warm_set().recheck_all();
                    }
                    Err(RecvError::Closed) => return,
                },
            }
        }
    }

    fn add(&self, blobs: &[WarmBlob], queue: &mut Queue) {
        for blob in blobs {
            self.copies.list(blob);
            if queue.blobs.len() < MAX_NEW_BLOBS && queue.blobs.insert(blob.id) {
                queue.jobs.push(OwnerKey(blob.owner_key), Job::Step(blob.clone()));
            }
        }
    }

    async fn run_job(&self, job: Job) -> Outcome {
        match job {
            Job::Step(blob) => self.step(blob).await,
            Job::Scan(scan) => self.scan(scan).await,
        }
    }

    async fn step(&self, blob: WarmBlob) -> Outcome {
        match self.copies.inspect(&blob).await {
            Some(CopyState::Missing | CopyState::Failed) => return self.fetch(blob).await,
            Some(CopyState::Leaving) => Box::pin(self.copies.hand_over(&blob)).await,
            _ => {}
        }
        Outcome::Finished(blob.id)
    }

    async fn fetch(&self, blob: WarmBlob) -> Outcome {
        let result = Box::pin(self.copies.fetch(&blob)).await;
        let has_failed =
            result.as_ref().is_err_and(|it| !matches!(it, Attempt::Again(_) | Attempt::Busy(_)));
        self.copies.warm_set().set_failed(&blob.id, has_failed);
        match result {
            Ok(Progress::Partial) => return Outcome::Unfinished(blob),
            Ok(Progress::Complete) => self.metrics.fetched_warm(&Attempt::Held),
            Err(attempt) => {
                tracing::debug!(blob = %blob.id, vault = %blob.vault, ?attempt, "could not store a warm blob");
                self.metrics.fetched_warm(&attempt);
                sleep(jittered(FAILURE_DELAY)).await;
            }
        }
        Outcome::Finished(blob.id)
    }

    async fn scan(&self, mut scan: Scan) -> Outcome {
        // After an error, the next sweep starts another scan.
        let page = self.index.blobs(&scan.vault, scan.after).await.unwrap_or_default();
        if page.is_empty() {
            return Outcome::Scanned(scan.vault);
        }
        let mut found = Vec::new();
        for blob in page {
            consume_budget().await;
            scan.after = Some(blob.id);
            match self.copies.inspect(&blob).await {
                Some(CopyState::Missing) => found.push(blob),
                Some(CopyState::Failed | CopyState::Leaving) if scan.is_retry => found.push(blob),
                _ => {}
            }
            if found.len() == SCAN_BATCH {
                break;
            }
        }
        Outcome::Found(found, scan)
    }
}

impl Queue {
    fn new(slots: usize) -> Self {
        Self {
            jobs: FairQueue::new(Capacity::of_total(slots)),
            blobs: HashSet::new(),
            scans: HashSet::new(),
            retries: HashMap::new(),
        }
    }

    /// Starts a scan of each vault that has missing blobs, or whose retry is due.
    fn start_scans(&mut self, census: &Census) {
        let now = Instant::now();
        let needs_retry = |id: &Arc<str>| {
            census.vaults.get(id).is_some_and(|it| it.bytes.failed > 0 || it.bytes.leaving > 0)
        };
        self.retries.retain(|id, _| needs_retry(id));
        for (id, vault) in &census.vaults {
            let retry = self.retries.get(id);
            let is_retry = needs_retry(id) && retry.is_none_or(|retry| retry.due <= now);
            let has_work = is_retry || vault.bytes.missing > 0;
            if !has_work || !self.scans.insert(Arc::clone(id)) {
                continue;
            }
            if is_retry {
                let attempts = retry.map_or(0, |retry| retry.attempts.saturating_add(1));
                let due = now + jittered(BACKOFF.delay(attempts));
                self.retries.insert(Arc::clone(id), Retry { attempts, due });
            }
            let scan = Scan { vault: Arc::clone(id), after: None, is_retry };
            self.jobs.push(OwnerKey(vault.owner_key), Job::Scan(scan));
        }
    }

    fn finish(&mut self, owner: OwnerKey, outcome: Outcome) {
        match outcome {
            Outcome::Unfinished(blob) => self.jobs.push_front(owner, Job::Step(blob)),
            Outcome::Finished(id) => {
                self.blobs.remove(&id);
            }
            Outcome::Found(blobs, scan) => {
                // Steps go before all of the owner's scans, which would otherwise queue a batch for every vault.
                for blob in blobs.into_iter().rev().filter(|blob| self.blobs.insert(blob.id)) {
                    self.jobs.push_front(owner, Job::Step(blob));
                }
                self.jobs.push(owner, Job::Scan(scan));
            }
            Outcome::Scanned(vault) => {
                self.scans.remove(&vault);
            }
        }
        self.jobs.finish(owner);
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;
    use crate::keep_warm::reports::{ByteCounts, VaultCensus};

    /// Reports a vault twice, and returns whether each resulting scan is a retry.
    fn scans(queue: &mut Queue, missing: u64, failed: u64) -> Vec<bool> {
        let bytes = ByteCounts { missing, failed, ..ByteCounts::default() };
        let vaults = HashMap::from([("vault".into(), VaultCensus { owner_key: 1, bytes })]);
        let census = Census { vaults, ..Census::default() };
        queue.start_scans(&census);
        queue.start_scans(&census);
        let mut scans = Vec::new();
        while let Some((owner, Job::Scan(scan))) = queue.jobs.start_next() {
            scans.push(scan.is_retry);
            queue.finish(owner, Outcome::Scanned(scan.vault));
        }
        scans
    }

    #[tokio::test(start_paused = true)]
    async fn failed_blobs_back_off_without_delaying_missing_ones() {
        let mut queue = Queue::new(4);
        assert!(scans(&mut queue, 0, 0).is_empty());
        assert_eq!(scans(&mut queue, 0, 1), [true]);
        assert!(scans(&mut queue, 0, 1).is_empty());
        assert_eq!(scans(&mut queue, 1, 1), [false]);
        advance(BACKOFF.delay(0)).await;
        assert_eq!(scans(&mut queue, 0, 1), [true]);
        advance(BACKOFF.delay(0)).await;
        assert!(scans(&mut queue, 0, 1).is_empty());
    }
}
