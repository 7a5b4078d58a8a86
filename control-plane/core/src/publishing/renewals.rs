//! Renewal: stores blobs again before they expire, or afterwards if an edge still has them.
//!
//! One job takes the census, and another runs a round over the blobs that are due.

mod attempt;
mod ciphertext;
mod encrypt;
mod order;
mod planning;
mod progress;
mod rebuild;
mod repack;
mod retry;
mod round;
mod task;

use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use futures_util::FutureExt as _;
use tokio::time::Instant;
use wcdn_proto::{Backoff, Position};
use wcdn_store::{StoreError, now_ms};

use self::{
    retry::RetryGate,
    round::{MAX_ROUND_MS, Round},
};
use super::{MAX_PAUSE_AFTER_SCAN, PAUSE_TO_SCAN_TIME_RATIO, PublishingLeader};
use crate::{
    backups::KeysNotBackedUp,
    fleet::tracker::State,
    jobs::{Job, JobError, LeasedJobs, Next, RetryForever as _, record_item},
    renewal::Outlook,
};

/// Interval between rounds, and between censuses.
const INTERVAL: Duration = Duration::from_secs(600);

/// Delay after the first round in which a renewal failed. It doubles up to [`INTERVAL`].
const FIRST_RETRY_DELAY: Duration = Duration::from_secs(60);

/// Time for which renewals wait for a backup that is behind. After downtime, the first round would otherwise renew urgent private plain text.
const MAX_BACKUP_WAIT: Duration = Duration::from_secs(120);

const ROUND_FAILED: &str = "some files could not be renewed; `wcdn doctor` shows the cause";

/// The conditions whose change lets a failed renewal succeed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Conditions {
    epoch: Option<u32>,
    /// The number of times that blobs were marked as expired.
    expiries: u64,
    live_edges: usize,
    /// Spendable FROST and MIST.
    funds: Option<(u64, u64)>,
}

impl Conditions {
    fn has_improved_since(self, before: Self) -> bool {
        let has_more_funds = match (before.funds, self.funds) {
            (Some((frost, mist)), Some(funds)) => funds.0 > frost || funds.1 > mist,
            // The wallet has stopped holding renewals back, or was read for the first time.
            (before, now) => before != now,
        };
        self.epoch != before.epoch
            || self.expiries > before.expiries
            || self.live_edges > before.live_edges
            || has_more_funds
    }
}

/// The state of the renewal job between rounds.
struct Renewer {
    leader: Arc<PublishingLeader>,
    conditions: Conditions,
    improved_at_ms: u64,
    /// The start of a pass over all due blobs that the previous round did not finish.
    unfinished_since_ms: Option<u64>,
    /// The time since which the next round has been waiting for a backup.
    awaits_backup_since: Option<Instant>,
}

/// The state of the census job: what it knew at the start of its last census.
struct CensusTaker {
    leader: Arc<PublishingLeader>,
    head: Position,
    rounds: u64,
    /// Whether a census is cheap enough to repeat after every change.
    is_quick: bool,
}

impl Renewer {
    async fn run_round(&mut self) -> Result<Next, JobError> {
        // A round that started on a timer must not absorb an improvement without retrying the failed blobs.
        self.have_conditions_improved();
        let leader = &*self.leader;
        let started_ms = now_ms();
        let outlook = leader.plan_renewals().await;
        let key_risk = leader.key_risk().await;
        if key_risk == Some(KeysNotBackedUp::Behind)
            && outlook.as_ref().is_some_and(|it| it.census.plain_files().files > 0)
            && self.awaits_backup_since.get_or_insert_with(Instant::now).elapsed() < MAX_BACKUP_WAIT
        {
            return Ok(Next::Idle);
        }
        self.awaits_backup_since = None;
        let pass_started_ms = self.unfinished_since_ms.take().unwrap_or(started_ms);
        let retries = RetryGate { improved_at_ms: self.improved_at_ms, pass_started_ms };
        let has_failed = match &outlook {
            Some(outlook) => Box::pin(Round::new(leader, outlook, retries, key_risk).run()).await,
            None => false,
        };
        leader.shared.metrics.renewal.record_round(started_ms);
        leader.finished_rounds.fetch_add(1, Relaxed);
        let result = if has_failed { Err(ROUND_FAILED) } else { Ok(Next::Idle) };
        let is_unfinished = now_ms().abs_diff(started_ms) >= MAX_ROUND_MS;
        // An unfinished round continues without a backoff, so it cannot return its failure.
        record_item("long round", if is_unfinished { result } else { Ok(Next::Idle) });
        if is_unfinished {
            self.unfinished_since_ms = Some(pass_started_ms);
            return Ok(Next::More);
        }
        Ok(result?)
    }

    fn have_conditions_improved(&mut self) -> bool {
        let before = std::mem::replace(&mut self.conditions, self.leader.conditions());
        let has_improved = self.conditions.has_improved_since(before);
        if has_improved {
            self.improved_at_ms = now_ms();
        }
        has_improved
    }
}

impl CensusTaker {
    async fn take(&mut self) -> Result<(), StoreError> {
        self.head = self.leader.shared.records.log.head();
        self.rounds = self.leader.finished_rounds.load(Relaxed);
        let result = self.leader.update_census().await;
        // After a failure, changes must not shorten the backoff.
        self.is_quick = matches!(result, Ok(true));
        result.map(drop)
    }

    fn may_have_changed(&self) -> bool {
        self.leader.finished_rounds.load(Relaxed) != self.rounds
            || (self.is_quick && self.leader.shared.records.log.head() != self.head)
    }
}

impl PublishingLeader {
    pub(super) fn add_renewal_jobs(self: &Arc<Self>, leased: &mut LeasedJobs) {
        let tick = self.shared.tick;
        let head = self.shared.records.log.head();
        let taker = CensusTaker { leader: Arc::clone(self), head, rounds: 0, is_quick: false };
        let census = Job::new("plan-renewals", taker, |taker| taker.take().boxed())
            .every(INTERVAL)
            .due_when(tick, |taker| taker.may_have_changed())
            .min_pause(tick)
            .pause_factor(PAUSE_TO_SCAN_TIME_RATIO, MAX_PAUSE_AFTER_SCAN);
        leased.add(census);

        let renewer = Renewer {
            leader: Arc::clone(self),
            conditions: self.conditions(),
            improved_at_ms: now_ms(),
            unfinished_since_ms: None,
            awaits_backup_since: None,
        };
        let renew = Job::new("renew-files", renewer, |renewer| renewer.run_round().boxed())
            .every(INTERVAL)
            .due_when(tick, |it| it.have_conditions_improved() || it.awaits_backup_since.is_some())
            .retry(Backoff::new(FIRST_RETRY_DELAY, INTERVAL))
            .without_time_limit();
        leased.add(renew);
    }

    /// Plans with the current census, and reserves budget accordingly. Returns `None` while the epoch is unknown.
    pub(super) async fn plan_renewals(&self) -> Option<Outlook> {
        let planner = &self.shared.planner;
        let plan = || async { planner.outlook(planner.current_census().await?).await };
        let outlook = self.store().retry_forever("plan renewals", plan).await?;
        *self.reserves.lock() = Arc::new(outlook.reserves());
        Some(outlook)
    }

    /// Returns why renewals must not encrypt private plain text, if they must not.
    async fn key_risk(&self) -> Option<KeysNotBackedUp> {
        self.store().retry_forever("check key backups", || self.shared.find_key_risk()).await
    }

    /// Saves a new census, and updates the reserves and metrics. Returns whether the store is small.
    async fn update_census(&self) -> Result<bool, StoreError> {
        let planner = &self.shared.planner;
        let census = Arc::new(planner.take_census().await?);
        let taken_at_ms = census.taken_at_ms;
        let json = serde_json::json!(*census).to_string();
        self.store().save_census(self.fence, taken_at_ms, &json).await?;
        if let Some(outlook) = planner.outlook(census).await? {
            *self.reserves.lock() = Arc::new(outlook.reserves());
            self.shared
                .metrics
                .renewal
                .record_outlook(&outlook, planner.wallets().last_known_total());
        }
        self.shared.metrics.renewal.record_census(taken_at_ms);
        planner.record_budget_prices(self.fence).await?;
        planner.is_census_quick().await
    }

    fn conditions(&self) -> Conditions {
        let shared = &*self.shared;
        let nodes = shared.nodes.tracker.lock().nodes(Instant::now());
        let funds = shared.planner.wallets().total();
        Conditions {
            epoch: shared.committees.epoch(),
            expiries: self.expiries.load(Relaxed),
            live_edges: nodes.iter().filter(|node| matches!(node.state, State::Live)).count(),
            funds: funds.map(|funds| (funds.wal.spendable, funds.sui.spendable)),
        }
    }
}
