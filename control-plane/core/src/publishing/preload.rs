//! Preloads uploads into the regions before viewers request them, and records which regions have them.

mod budget;
mod queue;
mod stall;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use tokio::time::{Instant, sleep, timeout};
use wcdn_proto::{
    BlobId, Position, Region,
    pb::admin::v1::{PreloadJob, PreloadedRegion},
};
use wcdn_store::now_ms;

pub(super) use self::queue::PreloadQueues;
use self::{
    budget::PreloadBudget,
    queue::{MissingBlobs, PreloadQueue},
    stall::StallDetector,
};
use super::PublishingLeader;
use crate::{
    fleet::tracker::State,
    jobs::{Job, LeasedJobs, RetryForever as _},
};

/// Number of blobs per preload. A preload can list the failures of this many blobs in five regions.
const PRELOAD_BATCH_SIZE: usize = 20;

/// Number of concurrent preloads of new uploads.
const CONCURRENT_PRELOADS: usize = 8;

/// Total number of blobs retried at once. A node fetches four concurrently (`fetch.max_background`), and some slots
/// must stay free for new uploads.
const RETRY_BATCH_SIZE: usize = 2;

/// Maximum age and number of the certified blobs that the previous leader may not have preloaded.
const MAX_RECENT_BLOB_AGE_MS: u64 = 3_600_000;
const MAX_RECENT_BLOBS: u32 = 1_000;

/// Maximum wait for a region before other blobs are started.
const PRELOAD_TIMEOUT: Duration = Duration::from_secs(600);

/// Polling interval in case no update arrives.
const PROGRESS_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Timeout and polling interval when waiting for nodes to receive a certification. A node that has it knows the digest,
/// and can skip verification.
const LOG_SYNC_TIMEOUT: Duration = Duration::from_millis(500);
const LOG_SYNC_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Interval between scans for blobs that a region still lacks.
const RESCAN_INTERVAL: Duration = Duration::from_secs(60);

/// Blobs of one owner that may wait for preloading. Further ones are fetched on demand.
const MAX_BACKLOG_PER_OWNER: usize = 1_000;

/// Blobs that are admitted, or marked as served without a preload, in one step.
const PRELOAD_ADMISSION_BATCH_SIZE: usize = 100;

impl PublishingLeader {
    /// Adds the workers that preload certified blobs into the regions.
    pub(super) fn add_preload_jobs(self: &Arc<Self>, leased: &mut LeasedJobs) {
        const NAME: &str = "preload-uploads";
        leased.add(Job::new(NAME, Arc::clone(self), |leader| leader.resume_preloads().boxed()));
        let state = (Arc::clone(self), self.preload_budget());
        let admit = Job::new(NAME, state, |(leader, budget)| leader.admit_uploads(budget).boxed());
        leased.add(admit.continuous());
        let requeue = Job::new(NAME, Arc::clone(self), |it| it.requeue_unserved_blobs().boxed());
        leased.add(requeue.every(RESCAN_INTERVAL).delayed());

        let mut add_worker = |queue: fn(&PreloadQueues) -> &PreloadQueue, batch_size| {
            let worker = Job::new(NAME, Arc::clone(self), move |leader| {
                leader.preload_next_batch(queue(&leader.preloads), batch_size).boxed()
            });
            leased.add(worker.continuous());
        };
        add_worker(|queues| &queues.skipped, PRELOAD_ADMISSION_BATCH_SIZE);
        add_worker(|queues| &queues.retry, RETRY_BATCH_SIZE);
        for _ in 0..CONCURRENT_PRELOADS {
            add_worker(|queues| &queues.new, PRELOAD_BATCH_SIZE);
        }
    }

    /// Repeats the latest preloads of the previous leader, up to one hour's budget.
    async fn resume_preloads(&self) {
        let since = now_ms().saturating_sub(MAX_RECENT_BLOB_AGE_MS);
        let recent = || self.store().blobs_certified_since(since, MAX_RECENT_BLOBS);
        let recent = self.store().retry_forever("certified since", recent).await;
        let (mut budget, mut admitted) = (self.preload_budget(), Vec::new());
        for blob in recent {
            let uploader =
                self.store().retry_forever("uploader of", || self.store().uploader_of(&blob)).await;
            if uploader
                .is_some_and(|(owner, bytes)| budget.try_consume(&owner, bytes, Instant::now()))
            {
                admitted.push(blob);
            }
        }
        self.preloads.add_recently_certified(admitted);
    }

    /// Decides for each new upload whether it is preloaded or fetched on demand.
    async fn admit_uploads(&self, budget: &mut PreloadBudget) {
        for queued in self.preloads.submitted.wait_for_batch(PRELOAD_ADMISSION_BATCH_SIZE).await {
            let uploader = self
                .store()
                .retry_forever("uploader of", || self.store().uploader_of(&queued.blob))
                .await;
            let Some((owner, bytes)) = uploader else { continue };
            if self.shared.config.preload
                && self.preloads.owner_backlog(&owner) < MAX_BACKLOG_PER_OWNER
                && budget.try_consume(&owner, bytes, Instant::now())
            {
                self.preloads.add(queued.blob, &owner);
            } else {
                self.shared.metrics.preloads_skipped.inc();
                self.preloads.add_on_demand(queued.blob, &owner);
            }
        }
    }

    fn preload_budget(&self) -> PreloadBudget {
        PreloadBudget::new(self.shared.config.preload_per_hour.bytes())
    }

    /// Queues the blobs that a region still lacks, however long ago they were certified.
    async fn requeue_unserved_blobs(&self) {
        if self.shared.nodes.preloads.lock().known_regions().is_empty() {
            return;
        }
        let missing = self
            .store()
            .retry_forever("unserved blobs", || self.store().unserved_blobs(MAX_RECENT_BLOBS))
            .await;
        self.preloads.requeue_missing_blobs(missing);
    }

    /// Waits for up to `batch_size` blobs of one queue, and preloads them.
    async fn preload_next_batch(&self, queue: &PreloadQueue, batch_size: usize) {
        let queued = queue.wait_for_batch(batch_size).await;
        let blobs: Vec<BlobId> = queued.iter().map(|queued| queued.blob).collect();
        // Deleted blobs have been purged from the edges, and must not come back.
        let blobs = self
            .store()
            .retry_forever("referenced blobs", || self.store().referenced_blobs(&blobs))
            .await;
        if blobs.is_empty() {
            return;
        }
        let is_skipped = !self.shared.config.preload || std::ptr::eq(queue, &self.preloads.skipped);
        let missing = match is_skipped {
            true => self.mark_served_without_preload(&blobs).await,
            false => self.preload_batch(&blobs, queue).await,
        };
        self.preloads.finish_attempt(queue, queued, &missing);
    }

    /// Preloads blobs into every region, and records which regions have them. Returns those that a region lacks.
    async fn preload_batch(&self, blobs: &[BlobId], queue: &PreloadQueue) -> MissingBlobs {
        self.wait_for_log_sync().await;
        let (preloads, started) = (&self.shared.nodes.preloads, Instant::now());
        let job_result = preloads.lock().begin(blobs, Vec::new(), started, now_ms());
        let (mut recorded, mut missing) = (BTreeSet::new(), MissingBlobs::default());
        // No node is connected, or too many preloads are running.
        let Ok(job) = job_result else {
            missing.not_attempted.extend(blobs);
            return missing;
        };
        let (mut updates, mut stall) = (preloads.lock().updates(), StallDetector::new(started));
        loop {
            updates.mark_unchanged();
            let status = preloads.lock().standing(&job);
            let Some(status) = status else { break };
            for region in status.regions.iter().filter(|region| is_region_done(region)) {
                let name = &region.region;
                if !recorded.insert(name.clone()) {
                    continue;
                }
                let failed = failed_blobs(&status, region, blobs);
                let fetched: Vec<BlobId> =
                    blobs.iter().filter(|blob| !failed.contains(blob)).copied().collect();
                let skipped = oversized_blobs(&status, name);
                let record =
                    || self.store().mark_served_with_skipped(self.fence, name, &fetched, &skipped);
                self.store().retry_forever("record regions", record).await;
                missing.failed.extend(failed);
            }
            let active = preloads.lock().known_regions();
            if !can_job_progress(&status, &active) {
                break;
            }
            let is_stuck = stall.is_stuck(&status.regions, Instant::now());
            if started.elapsed() > PRELOAD_TIMEOUT
                || is_stuck && self.preloads.has_waiting_blobs(queue)
            {
                missing.failed.extend(blobs);
                break;
            }
            drop(timeout(PROGRESS_POLL_INTERVAL, updates.changed()).await);
        }
        preloads.lock().forget(&job);
        self.record_served_blobs(blobs, &recorded, missing).await
    }

    /// Marks blobs as served, without fetching them, in each region that has received their certification.
    async fn mark_served_without_preload(&self, blobs: &[BlobId]) -> MissingBlobs {
        let head = self.wait_for_log_sync().await;
        let nodes = self.shared.nodes.tracker.lock().nodes(Instant::now());
        let ready =
            nodes.iter().filter(|node| !matches!(node.state, State::Lost) && node.applied >= head);
        let ready: BTreeSet<String> = ready.map(|node| node.who.region.to_string()).collect();
        for region in &ready {
            self.store()
                .retry_forever("record regions", || {
                    self.store().mark_served_with_skipped(self.fence, region, blobs, blobs)
                })
                .await;
        }
        self.record_served_blobs(blobs, &ready, MissingBlobs::default()).await
    }

    /// Records the blobs that every region now serves, given the `recorded` regions. Returns the others.
    async fn record_served_blobs(
        &self,
        blobs: &[BlobId],
        recorded: &BTreeSet<String>,
        mut missing: MissingBlobs,
    ) -> MissingBlobs {
        let active = self.active_regions();
        // Nodes that had no session yet did not receive the preload.
        if active.is_empty() || !active.is_subset(recorded) {
            missing.not_attempted.extend(blobs);
        }
        let everywhere: Vec<BlobId> =
            blobs.iter().filter(|blob| !missing.contains_blob(blob)).copied().collect();
        if !everywhere.is_empty() {
            let record = || self.store().mark_served_everywhere(self.fence, &active, &everywhere);
            self.store().retry_forever("record regions", record).await;
        }
        missing
    }

    /// Waits, with a timeout, until the live edges have applied the current head of the log. Returns that position.
    async fn wait_for_log_sync(&self) -> Position {
        let (head, deadline) = (self.shared.records.log.head(), Instant::now() + LOG_SYNC_TIMEOUT);
        let is_lagging = || {
            let nodes = self.shared.nodes.tracker.lock().nodes(Instant::now());
            nodes.iter().any(|node| matches!(node.state, State::Live) && node.applied < head)
        };
        while is_lagging() && Instant::now() < deadline {
            sleep(LOG_SYNC_POLL_INTERVAL).await;
        }
        head
    }

    /// Returns the regions that have a node that is not lost.
    fn active_regions(&self) -> BTreeSet<String> {
        let nodes = self.shared.nodes.tracker.lock().nodes(Instant::now());
        let active = nodes.iter().filter(|node| !matches!(node.state, State::Lost));
        active.map(|node| node.who.region.to_string()).collect()
    }
}

fn is_region_done(region: &PreloadedRegion) -> bool {
    region.done.saturating_add(region.failed) >= region.wanted
}

/// Returns whether a region can still make progress on a job. A region without nodes cannot.
fn can_job_progress(job: &PreloadJob, active: &BTreeSet<Region>) -> bool {
    let mut unfinished = job.regions.iter().filter(|region| !is_region_done(region));
    unfinished.any(|region| active.iter().any(|candidate| candidate.as_str() == region.region))
}

/// Returns those of these blobs that a region failed to fetch.
fn failed_blobs(job: &PreloadJob, region: &PreloadedRegion, blobs: &[BlobId]) -> Vec<BlobId> {
    let failures = job.failures.iter().filter(|failure| failure.region == region.region);
    let failures: Vec<_> = failures.collect();
    if failures.len() < region.failed as usize {
        // The list of failures is truncated.
        return blobs.to_vec();
    }
    let failed = failures.into_iter().filter(|failure| !failure.too_large);
    failed.filter_map(|failure| failure.id.parse().ok()).collect()
}

/// Returns the blobs that were too large for a region to preload.
fn oversized_blobs(job: &PreloadJob, region: &str) -> Vec<BlobId> {
    let oversized = job.failures.iter().filter(|it| it.too_large && it.region == region);
    oversized.filter_map(|failure| failure.id.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use wcdn_proto::pb::admin::v1::PreloadFailure;

    use super::*;

    #[test]
    fn failed_blobs_exclude_other_regions_and_blobs_that_are_too_large() {
        let blobs = [1, 2, 3].map(|n| BlobId::from_bytes([n; 32]));
        let failure = |n: usize, region: &str, too_large| PreloadFailure {
            id: blobs[n].to_string(),
            region: region.to_owned(),
            too_large,
            ..PreloadFailure::default()
        };
        let failures =
            vec![failure(0, "here", false), failure(1, "here", true), failure(2, "there", false)];
        let job = PreloadJob { failures, settled: true, ..PreloadJob::default() };
        let region = |failed| PreloadedRegion {
            region: "here".to_owned(),
            wanted: 3,
            failed,
            ..PreloadedRegion::default()
        };
        assert_eq!(failed_blobs(&job, &region(2), &blobs), [blobs[0]]);
        assert_eq!(failed_blobs(&job, &region(3), &blobs), blobs);
        assert_eq!(oversized_blobs(&job, "here"), [blobs[1]]);
    }

    #[test]
    fn region_without_nodes_is_not_awaited() {
        let region = |name: &str, done| PreloadedRegion {
            region: name.to_owned(),
            wanted: 2,
            done,
            ..PreloadedRegion::default()
        };
        let job = |done| PreloadJob {
            regions: vec![region("here", done), region("there", 1)],
            ..PreloadJob::default()
        };
        let [here, there] = ["here", "there"].map(|name| name.parse::<Region>().unwrap());
        assert!(can_job_progress(&job(1), &BTreeSet::from([here.clone()])));
        assert!(!can_job_progress(&job(2), &BTreeSet::from([here.clone()])));
        assert!(can_job_progress(&job(2), &BTreeSet::from([here, there])));
    }
}
