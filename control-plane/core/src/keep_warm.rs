//! Vaults and sites that edges keep on disk: background updates of the warm set, and its status.

pub mod ops;
pub(crate) mod status;

use std::time::Duration;

use futures_util::FutureExt as _;
use wcdn_store::{Store, StoreError, now_ms};

use crate::{
    jobs::{Job, Jobs, Next, on_change},
    log::Log,
};

/// Minimum interval between checks for work, so that a busy log causes few queries.
const MIN_INTERVAL: Duration = Duration::from_millis(200);

/// Interval between checks while the log is idle. They resume work that failed or that another control plane left.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);

/// Adds the job that applies changed settings, deploys and allowances to the warm set.
pub fn add_jobs(store: &Store, log: &Log, jobs: &Jobs) {
    let state = (store.clone(), log.clone(), log.heads());
    let job = Job::new("update-warm-set", state, |(store, log, _)| run_step(store, log).boxed())
        .every(IDLE_INTERVAL)
        .woken_by(|(_, _, heads)| on_change(heads))
        .min_pause(MIN_INTERVAL);
    jobs.add(job);
}

async fn run_step(store: &Store, log: &Log) -> Result<Next, StoreError> {
    if !store.in_time(store.has_warm_work(now_ms())).await? {
        return Ok(Next::Idle);
    }
    log.paced(store.run_warm_step(now_ms())).await?;
    Ok(Next::More)
}
