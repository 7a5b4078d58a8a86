//! Renewal: stores blobs again before they expire, or afterwards if an edge still has them.
//!
//! One loop takes the census, and another runs a round over the blobs that are due.

mod attempt;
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

use tokio::time::{Instant, sleep};
use wcdn_proto::Backoff;
use wcdn_store::{StoreError, now_ms};

use self::{
    retry::RetryGate,
    round::{MAX_ROUND_MS, Round},
};
use super::{PAUSE_TO_SCAN_TIME_RATIO, PublishingLeader};
use crate::{fleet::tracker::State, renewal::Outlook};

/// Interval between rounds, and between censuses.
const INTERVAL: Duration = Duration::from_secs(600);

/// Delay after the first round in which a renewal failed. It doubles up to [`INTERVAL`].
const FIRST_RETRY_DELAY: Duration = Duration::from_secs(60);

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

impl PublishingLeader {
    /// Runs renewal rounds while the lease is held.
    pub(super) async fn run_renewal_loop(&self) {
        let mut improved_at_ms = now_ms();
        let mut failed_rounds = 0;
        let mut unfinished_since_ms = None;
        loop {
            let started_ms = now_ms();
            let pass_started_ms = unfinished_since_ms.take().unwrap_or(started_ms);
            let retries = RetryGate { improved_at_ms, pass_started_ms };
            let mut conditions = self.conditions();
            let has_failed = match self.plan_renewals().await {
                Some(outlook) => Box::pin(Round::new(self, &outlook, retries).run()).await,
                None => false,
            };
            self.shared.metrics.renewal.record_round(started_ms);
            self.finished_rounds.fetch_add(1, Relaxed);
            let delay = if now_ms().abs_diff(started_ms) >= MAX_ROUND_MS {
                unfinished_since_ms = Some(pass_started_ms);
                Duration::ZERO
            } else if has_failed {
                Backoff::new(FIRST_RETRY_DELAY, INTERVAL).delay(failed_rounds)
            } else {
                INTERVAL
            };
            failed_rounds = if has_failed { failed_rounds.saturating_add(1) } else { 0 };
            self.wait_for(delay, || {
                let now = self.conditions();
                let has_improved = now.has_improved_since(conditions);
                conditions = now;
                if has_improved {
                    improved_at_ms = now_ms();
                }
                has_improved
            })
            .await;
        }
    }

    /// Takes and saves a census whenever it may have changed, while the lease is held.
    pub(super) async fn run_census_loop(&self) {
        loop {
            let started = Instant::now();
            let log = &self.shared.records.log;
            let head = log.head();
            let rounds = self.finished_rounds.load(Relaxed);
            let is_quick = match self.update_census().await {
                Ok(is_quick) => is_quick,
                Err(error) => {
                    tracing::warn!(%error, "cannot take the census for renewal planning; retrying");
                    false
                }
            };
            sleep(self.shared.tick.max(started.elapsed() * PAUSE_TO_SCAN_TIME_RATIO)).await;
            self.wait_for(INTERVAL, || {
                self.finished_rounds.load(Relaxed) != rounds || (is_quick && log.head() != head)
            })
            .await;
        }
    }

    /// Plans with the current census, and reserves budget accordingly. Returns `None` while the epoch is unknown.
    pub(super) async fn plan_renewals(&self) -> Option<Outlook> {
        let planner = &self.shared.planner;
        let plan = || async { planner.outlook(planner.current_census().await?).await };
        let outlook = self.store().retry_forever("plan renewals", plan).await?;
        *self.reserves.lock() = Arc::new(outlook.reserves());
        Some(outlook)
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
