//! Scheduling of publishing jobs. Owners take turns, as do each owner's vaults. A vault whose files only wait for their
//! batch is rarely read.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    sync::{Mutex as AsyncMutex, Notify},
    time::{Instant, sleep, timeout_at},
};
use wcdn_daemon::fair::{Capacity, FairQueue, OwnerKey};
use wcdn_store::{
    now_ms,
    publishing::{
        blob_key::BlobKey,
        due::DueVault,
        pending::{BackendKind, PendingBlob},
    },
};

use super::{
    PublishingLeader,
    deadline::growing_delay_ms,
    plan::{BatchingLimits, PublishJob},
    worker::BlobClaim,
};
use crate::jobs::{RetryForever as _, report_backlog};

/// Interval between rounds without a notification. Other control planes also accept uploads.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The pause after a round without jobs, as a multiple of its duration. It limits the load of one notification per upload.
const PAUSE_FACTOR: u32 = 20;

/// Number of a vault's uploads that are read in one turn, besides those in progress. Larger than the number of files in a quilt.
const UPLOADS_PER_TURN: usize = 1_000;

/// Maximum number of jobs that a vault gets before it is the next vault's turn.
const JOBS_PER_TURN: usize = 8;

/// Maximum time for which an idle vault is not read, in milliseconds.
const MAX_IDLE_MS: u64 = 60_000;

/// The scheduling state for one kind of backend.
#[derive(Debug)]
pub(super) struct JobQueue {
    work: Mutex<FairQueue<Work>>,
    /// Held by the one worker that looks for a job.
    rounds: AsyncMutex<Rounds>,
    slot_freed: Notify,
}

#[derive(Debug)]
enum Work {
    /// Read a vault's uploads, and plan their jobs.
    Plan(DueVault),
    Run(Box<PublishJob>),
}

/// The state of the searches for vaults with due uploads.
#[derive(Debug, Default)]
struct Rounds {
    started_at: Option<Instant>,
    /// The IDs of the vaults that wait for their turn.
    queued: BTreeSet<String>,
    /// Vaults whose uploads all wait for their batch, by ID, with the time at which to read them again.
    idle: BTreeMap<String, (DueVault, u64)>,
}

/// One of an owner's publishing slots, which is released on drop.
pub(super) struct JobSlot<'a>(&'a JobQueue, OwnerKey);

/// The result of one vault's turn.
#[derive(Debug, PartialEq, Eq)]
enum Turn {
    /// Jobs to run. There are none if the uploads are in progress already.
    Jobs(Vec<PublishJob>),
    /// Nothing is to be done before this time, unless the vault changes.
    IdleUntil(u64),
}

impl JobQueue {
    pub(super) fn new(slots: Capacity) -> Self {
        Self {
            work: Mutex::new(FairQueue::new(slots)),
            rounds: AsyncMutex::default(),
            slot_freed: Notify::new(),
        }
    }
}

impl JobSlot<'_> {
    /// Takes another slot for the same owner, if one is free and no job waits for it.
    pub(super) fn try_another(&self) -> Option<Self> {
        if !self.0.work.lock().try_start_if_idle(self.1) {
            return None;
        }
        Some(Self(self.0, self.1))
    }
}

impl Drop for JobSlot<'_> {
    fn drop(&mut self) {
        self.0.work.lock().finish(self.1);
        self.0.slot_freed.notify_one();
    }
}

impl Rounds {
    /// Starts a round, and returns the vaults that are neither idle nor queued already.
    fn start(&mut self, mut vaults: Vec<DueVault>, now_ms: u64) -> Vec<DueVault> {
        let mut idle = std::mem::take(&mut self.idle);
        vaults.retain(|vault| match idle.remove(&vault.id) {
            Some((seen, until_ms)) if seen == *vault && now_ms < until_ms => {
                self.idle.insert(vault.id.clone(), (seen, until_ms));
                false
            }
            _ => self.queued.insert(vault.id.clone()),
        });
        vaults
    }
}

impl PublishingLeader {
    /// Returns the next job. One worker looks for jobs while the others wait on the queue's lock.
    pub(super) async fn next_job(
        &self,
        kind: BackendKind,
    ) -> (PublishJob, JobSlot<'_>, BlobClaim<'_>) {
        let queue = &self.queues[kind as usize];
        let mut rounds = queue.rounds.lock().await;
        // Queued jobs must not hide an owner whose uploads arrived later.
        let mut has_searched = rounds.started_at.is_none_or(|at| at.elapsed() >= POLL_INTERVAL);
        if has_searched {
            self.start_round(kind, &mut rounds).await;
        }
        loop {
            let next = queue.work.lock().start_next();
            let Some((owner, work)) = next else {
                if let Some(started_at) = rounds.started_at.filter(|_| has_searched) {
                    tokio::select! {
                        () = self.wait_for_uploads(kind, started_at) => {}
                        () = queue.slot_freed.notified() => {}
                    }
                }
                has_searched = true;
                self.start_round(kind, &mut rounds).await;
                continue;
            };
            let job = match work {
                Work::Run(job) => Some(*job),
                Work::Plan(vault) => self.queue_jobs(kind, &mut rounds, vault).await,
            };
            // A later turn picks up a blob that is being renewed, and postpones those whose endpoint is backing off.
            if let Some(job) = job.filter(|job| !self.is_backing_off(job))
                && let Some(claim) = self.try_claim_blobs(job.lock_keys())
            {
                return (job, JobSlot(queue, owner), claim);
            }
            queue.work.lock().finish(owner);
        }
    }

    /// Queues a turn for each vault that has due uploads.
    async fn start_round(&self, kind: BackendKind, rounds: &mut Rounds) {
        rounds.started_at = Some(Instant::now());
        report_backlog(self.shared.metrics.pending_blobs.get().unsigned_abs());
        let due = || self.store().due_vaults(kind, now_ms());
        let due = self.store().retry_forever("due vaults", due).await;
        let mut work = self.queues[kind as usize].work.lock();
        for vault in rounds.start(due, now_ms()) {
            work.push(vault.owner, Work::Plan(vault));
        }
    }

    /// Runs a vault's turn. Returns its first job, and queues the others.
    async fn queue_jobs(
        &self,
        kind: BackendKind,
        rounds: &mut Rounds,
        vault: DueVault,
    ) -> Option<PublishJob> {
        rounds.queued.remove(&vault.id);
        let mut jobs = match self.take_turn(kind, &vault).await {
            Turn::Jobs(jobs) => jobs.into_iter(),
            Turn::IdleUntil(until_ms) => {
                rounds.idle.insert(vault.id.clone(), (vault, until_ms));
                return None;
            }
        };
        let (first, mut work) = (jobs.next(), self.queues[kind as usize].work.lock());
        jobs.rev().for_each(|job| work.push_front(vault.owner, Work::Run(job.into())));
        first
    }

    /// Waits for a notification or the next poll, after a round that found no job.
    async fn wait_for_uploads(&self, kind: BackendKind, round_started_at: Instant) {
        let next_poll = Instant::now() + POLL_INTERVAL;
        sleep((round_started_at.elapsed() * PAUSE_FACTOR).min(POLL_INTERVAL)).await;
        drop(timeout_at(next_poll, self.shared.wake[kind as usize].notified()).await);
    }

    /// Reads a vault's due uploads, suspends those that are only in the trash, and plans the others.
    async fn take_turn(&self, kind: BackendKind, vault: &DueVault) -> Turn {
        // Taken before the read, so that an upload whose job ends in between is not planned again.
        let in_flight = self.in_flight.lock().clone();
        let limit = UPLOADS_PER_TURN + in_flight.len();
        let read = || self.store().due_blobs_in_vault(kind, &vault.id, now_ms(), limit);
        let due = self.store().retry_forever("due blobs", read).await;
        let has_more = due.len() == limit;
        let (trashed, due): (Vec<_>, Vec<_>) =
            due.into_iter().partition(|blob| blob.is_trashed && !in_flight.contains(&blob.id));
        if !trashed.is_empty() {
            let ids: Vec<BlobKey> = trashed.iter().map(|blob| blob.id).collect();
            let suspend = || self.store().suspend_trashed_uploads(self.fence, &ids);
            self.store().retry_forever("suspend trashed uploads", suspend).await;
        }
        let due = self.postpone_backed_off(due, &in_flight).await;
        if has_more && (due.is_empty() || !trashed.is_empty()) {
            // The next turn reads a page without these uploads.
            return Turn::Jobs(Vec::new());
        }
        if let Some(job) = Box::pin(self.plan_merge(&vault.id, &due, &in_flight)).await {
            // The next turn plans the other uploads.
            return Turn::Jobs(vec![job]);
        }
        plan_turn(self.shared.current_batching(), vault, due, has_more, &in_flight, now_ms())
    }
}

/// Plans a vault's turn. `has_more` is set if further uploads are due after those in `due`.
fn plan_turn(
    mut limits: BatchingLimits,
    vault: &DueVault,
    due: Vec<PendingBlob>,
    has_more: bool,
    in_flight: &BTreeSet<BlobKey>,
    now_ms: u64,
) -> Turn {
    if vault.batch_delay_s > 0 {
        limits.delay_ms = vault.batch_delay_s.saturating_mul(1_000);
    } else if limits.grows_delay {
        let waiting = due.iter().filter(|blob| limits.is_waiting(blob, in_flight));
        let oldest_ms = waiting.map(|blob| blob.received_at_ms).min().unwrap_or(now_ms);
        limits.delay_ms = growing_delay_ms(vault.last_due_at_ms.saturating_sub(oldest_ms));
    }
    let immediately = BatchingLimits { delay_ms: 0, ..limits };
    limits.hints = vault.hints;
    let all_wait = due.iter().all(|blob| limits.is_waiting(blob, in_flight));
    let deadline_ms = due.iter().map(|blob| limits.deadline_ms(blob)).min().unwrap_or(u64::MAX);
    let plan = |limits: BatchingLimits, due| limits.plan(due, has_more, in_flight, now_ms);
    let mut jobs = if has_more {
        // Partial quilts of several storage terms can take up the whole page, and must then go before their deadline.
        let ready = plan(limits, due.clone());
        if ready.is_empty() && all_wait { plan(immediately, due) } else { ready }
    } else {
        plan(limits, due)
    };
    if jobs.is_empty() && all_wait {
        // An upload that was moved here or committed late does not change `vault`, so read again with exponential backoff.
        let quiet_ms = now_ms.saturating_sub(vault.last_due_at_ms).min(MAX_IDLE_MS);
        return Turn::IdleUntil(deadline_ms.min(now_ms + quiet_ms));
    }
    jobs.truncate(JOBS_PER_TURN);
    Turn::Jobs(jobs)
}

#[cfg(test)]
mod tests {
    use wcdn_store::publishing::{RequestedEpochs, batch_hints::BatchHints};

    use super::*;
    use crate::publishing::plan::tests::{BATCHING, blob};

    fn vault(id: &str, batch_delay_s: u64) -> DueVault {
        DueVault {
            id: id.to_owned(),
            owner: OwnerKey::NONE,
            last_due_at_ms: 0,
            batch_delay_s,
            may_use_tusky: false,
            hints: Default::default(),
        }
    }

    fn small(count: u32) -> Vec<PendingBlob> {
        (0..count).map(|n| blob(n, 50, true)).collect()
    }

    fn turn(delay_s: u64, due: Vec<PendingBlob>, has_more: bool, now_ms: u64) -> Turn {
        plan_turn(BATCHING, &vault("a", delay_s), due, has_more, &BTreeSet::new(), now_ms)
    }

    #[test]
    fn a_partial_quilt_waits_for_its_vaults_delay_and_a_full_one_does_not() {
        let quilt = |count| Turn::Jobs(vec![PublishJob::NewQuilt(small(count))]);
        assert_eq!(turn(0, small(3), false, 4_000), Turn::IdleUntil(5_000));
        assert_eq!(turn(0, small(3), false, 5_000), quilt(3));
        assert_eq!(turn(3_600, small(3), false, 5_000), Turn::IdleUntil(10_000));
        assert_eq!(turn(3_600, small(3), false, 600_000), Turn::IdleUntil(660_000));
        assert_eq!(turn(3_600, small(3), false, 3_600_000), quilt(3));
        assert_eq!(turn(3_600, small(10), false, 0), quilt(10));
        let in_flight = BTreeSet::from([blob(0, 50, true).id]);
        let busy = plan_turn(BATCHING, &vault("a", 3_600), small(3), false, &in_flight, 0);
        assert_eq!(busy, Turn::Jobs(Vec::new()), "the job in progress may fail");
    }

    /// The limits of a deployment from `init`, which sets `storing.quilt_delay` to five minutes.
    const INIT: BatchingLimits =
        BatchingLimits { delay_ms: 300_000, max_bytes: 16 << 20, max_files: 600, ..BATCHING };

    /// Uploads 120 photos, 30 seconds apart. Returns the number of batches and the longest wait in milliseconds.
    fn upload_photos(limits: BatchingLimits, hint: fn(u64) -> BatchHints) -> (usize, u64) {
        let mut vault = vault("a", 0);
        let mut pending = Vec::new();
        let mut waits = Vec::new();
        for second in 0..4_000 {
            let now_ms = u64::from(second) * 1_000;
            // A photo that arrives at a deadline misses that batch, which is the worst case.
            let turn = plan_turn(limits, &vault, pending.clone(), false, &BTreeSet::new(), now_ms);
            if let Turn::Jobs(jobs) = turn {
                assert_eq!(jobs, [PublishJob::NewQuilt(pending.clone())]);
                waits.push(now_ms - pending[0].received_at_ms);
                pending.clear();
            }
            if second % 30 == 0 && (1..=120).contains(&(second / 30)) {
                pending.push(PendingBlob { received_at_ms: now_ms, ..blob(second, 100_000, true) });
                vault.last_due_at_ms = now_ms;
                vault.hints = hint(now_ms);
            }
        }
        assert!(pending.is_empty());
        (waits.len(), waits.into_iter().max().unwrap())
    }

    #[test]
    fn occasional_uploads_share_batches_with_the_delay_of_init_unless_a_client_waits() {
        let none = |_| BatchHints::default();
        assert_eq!(upload_photos(INIT, none), (12, 300_000));
        let auto = BatchingLimits { delay_ms: 5_000, grows_delay: true, ..INIT };
        assert_eq!(upload_photos(auto, none), (120, 5_000));
        let waiting = |wait_ms| BatchHints { wait_ms, ..BatchHints::default() };
        assert_eq!(upload_photos(INIT, waiting), (120, 4_000));
        let deployed = |last_ms| BatchHints { last_ms, ..BatchHints::default() };
        assert_eq!(upload_photos(INIT, deployed), (120, 1_000));
    }

    #[test]
    fn a_backlog_fills_its_quilts_and_yields_to_other_vaults() {
        assert_eq!(
            turn(0, small(15), true, 9_000),
            Turn::Jobs(vec![PublishJob::NewQuilt(small(10))])
        );
        let Turn::Jobs(jobs) = turn(0, small(500), true, 9_000) else { panic!() };
        assert_eq!(jobs.len(), JOBS_PER_TURN);
        let term = |n| PendingBlob { epochs: RequestedEpochs::exactly(n), ..blob(n, 50, true) };
        let Turn::Jobs(jobs) = turn(3_600, vec![term(1), term(2)], true, 0) else { panic!() };
        assert_eq!(jobs.len(), 2, "partial quilts do not block the uploads behind them");
    }

    #[test]
    fn an_overdue_partial_quilt_goes_before_newer_large_files_and_full_quilts() {
        let oldest = PendingBlob { epochs: RequestedEpochs::exactly(9), ..blob(0, 50, true) };
        for (length, has_more) in [(2_000, false), (2_000, true), (50, false), (50, true)] {
            let newer =
                (1..200).map(|n| PendingBlob { received_at_ms: 1, ..blob(n, length, true) });
            let due = [oldest.clone()].into_iter().chain(newer).collect();
            let Turn::Jobs(jobs) = turn(0, due, has_more, 5_000) else { panic!() };
            assert_eq!(jobs[0], PublishJob::NewQuilt(vec![oldest.clone()]), "{length} {has_more}");
        }
    }

    #[test]
    fn an_idle_vault_is_skipped_until_it_changes_or_its_time_comes() {
        let mut queue = Rounds::default();
        for (id, until_ms) in [("idle", 10), ("due", 9), ("changed", 10), ("gone", 10)] {
            queue.idle.insert(id.to_owned(), (vault(id, 60), until_ms));
        }
        let changed = DueVault { last_due_at_ms: 8, ..vault("changed", 60) };
        let round =
            queue.start(vec![vault("idle", 60), vault("due", 60), changed, vault("new", 0)], 9);
        let round: Vec<_> = round.iter().map(|vault| vault.id.as_str()).collect();
        assert_eq!(round, ["due", "changed", "new"]);
        assert_eq!(Vec::from_iter(queue.idle.keys()), ["idle"]);
    }
}
