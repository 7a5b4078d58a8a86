//! Scheduling of publishing jobs. Vaults take turns, and one whose files only wait for their batch is rarely read.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use tokio::time::{Instant, sleep, timeout_at};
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
    plan::{BatchingLimits, PublishJob},
    worker::BlobClaim,
};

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
#[derive(Debug, Default)]
pub(super) struct JobQueue {
    /// The remaining jobs of the current turn.
    jobs: VecDeque<PublishJob>,
    /// The vaults that have not had their turn in the current round.
    round: VecDeque<DueVault>,
    /// Vaults whose uploads all wait for their batch, by ID, with the time at which to read them again.
    idle: BTreeMap<String, (DueVault, u64)>,
}

/// The result of one vault's turn.
#[derive(Debug, PartialEq, Eq)]
enum Turn {
    /// Jobs to run. There are none if the uploads are in progress already.
    Jobs(Vec<PublishJob>),
    /// Nothing is to be done before this time, unless the vault changes.
    IdleUntil(u64),
}

impl JobQueue {
    /// Starts a round over the vaults that are not idle.
    fn start_round(&mut self, vaults: Vec<DueVault>, now_ms: u64) {
        let mut idle = std::mem::take(&mut self.idle);
        for vault in vaults {
            match idle.remove(&vault.id) {
                Some((seen, until_ms)) if seen == vault && now_ms < until_ms => {
                    self.idle.insert(vault.id, (seen, until_ms));
                }
                _ => self.round.push_back(vault),
            }
        }
    }
}

impl PublishingLeader {
    /// Returns the next job. One worker looks for jobs while the others wait on the queue's lock.
    pub(super) async fn next_job(&self, kind: BackendKind) -> (PublishJob, BlobClaim<'_>) {
        let mut queue = self.queues[kind as usize].lock().await;
        let mut round_started_at = None;
        loop {
            while let Some(job) = queue.jobs.pop_front() {
                if self.is_backing_off(&job) {
                    // The vault's next turn postpones its uploads to this endpoint at once.
                    queue.jobs.clear();
                    break;
                }
                // Skip a blob that is being renewed; a later round picks it up.
                if let Some(claim) = self.try_claim_blobs(job.lock_keys()) {
                    return (job, claim);
                }
            }
            if let Some(vault) = queue.round.pop_front() {
                match self.take_turn(kind, &vault).await {
                    Turn::Jobs(jobs) => queue.jobs = jobs.into(),
                    Turn::IdleUntil(until_ms) => {
                        queue.idle.insert(vault.id.clone(), (vault, until_ms));
                    }
                }
                continue;
            }
            if let Some(started_at) = round_started_at {
                self.wait_for_uploads(kind, started_at).await;
            }
            round_started_at = Some(Instant::now());
            let vaults = || self.store().due_vaults(kind, now_ms());
            queue.start_round(self.store().retry_forever("due vaults", vaults).await, now_ms());
        }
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
        plan_turn(self.shared.batching, vault, due, has_more, &in_flight, now_ms())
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
    }
    let all_wait = due.iter().all(|blob| limits.is_waiting(blob, in_flight));
    let deadline_ms = due.iter().map(|blob| limits.deadline_ms(blob)).min().unwrap_or(u64::MAX);
    let plan = |delay_ms, due| {
        BatchingLimits { delay_ms, ..limits }.plan(due, has_more, in_flight, now_ms)
    };
    let mut jobs = if has_more {
        // Partial quilts of several storage terms can take up the whole page, and must then go before their deadline.
        let ready = plan(limits.delay_ms, due.clone());
        if ready.is_empty() && all_wait { plan(0, due) } else { ready }
    } else {
        plan(limits.delay_ms, due)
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
    use wcdn_store::publishing::RequestedEpochs;

    use super::*;
    use crate::publishing::plan::tests::{BATCHING, blob};

    fn vault(id: &str, batch_delay_s: u64) -> DueVault {
        DueVault { id: id.to_owned(), last_due_at_ms: 0, batch_delay_s, may_use_tusky: false }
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
        let mut queue = JobQueue::default();
        for (id, until_ms) in [("idle", 10), ("due", 9), ("changed", 10), ("gone", 10)] {
            queue.idle.insert(id.to_owned(), (vault(id, 60), until_ms));
        }
        let changed = DueVault { last_due_at_ms: 8, ..vault("changed", 60) };
        queue.start_round(vec![vault("idle", 60), vault("due", 60), changed, vault("new", 0)], 9);
        let round: Vec<_> = queue.round.iter().map(|vault| vault.id.as_str()).collect();
        assert_eq!(round, ["due", "changed", "new"]);
        assert_eq!(Vec::from_iter(queue.idle.keys()), ["idle"]);
    }
}
