//! Vaults and sites that edges keep on disk: background updates of the warm set, and its status.

pub mod ops;
pub(crate) mod status;

use std::{collections::HashMap, time::Duration};

use futures_util::FutureExt as _;
use tokio::time::Instant;
use wcdn_store::{Store, StoreError, now_ms};

use crate::{
    jobs::{Job, Jobs, Next, on_change, record_item},
    log::Log,
};

/// Minimum interval between checks for work, so that a busy log causes few queries.
const MIN_INTERVAL: Duration = Duration::from_millis(200);

/// Interval between checks while the log is idle. They resume work that failed or that another control plane left.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);

/// The minimum pause of a vault whose step failed, as a multiple of that step's duration. A step that times out holds the log head.
const FAILURE_PAUSE_FACTOR: u32 = 10;

/// Upper limit of that pause, because a step can span a database outage.
const MAX_FAILURE_PAUSE: Duration = Duration::from_secs(600);

/// The times at which vaults whose last step failed are tried again.
type RetryTimes = HashMap<String, Instant>;

/// Adds the job that applies changed settings, deploys and allowances to the warm set.
pub fn add_jobs(store: &Store, log: &Log, jobs: &Jobs) {
    let state = (store.clone(), log.clone(), RetryTimes::new(), log.heads());
    let job = Job::new("update-warm-set", state, |(store, log, retry_times, _)| {
        run_step(store, log, retry_times).boxed()
    });
    jobs.add(
        job.every(IDLE_INTERVAL).woken_by(|(.., heads)| on_change(heads)).min_pause(MIN_INTERVAL),
    );
}

async fn run_step(
    store: &Store,
    log: &Log,
    retry_times: &mut RetryTimes,
) -> Result<Next, StoreError> {
    if !store.in_time(store.has_warm_work(now_ms())).await? {
        return Ok(Next::Idle);
    }
    let started = Instant::now();
    retry_times.retain(|_, time| *time > started);
    // A failing vault stays at the front of the queue, so it is skipped until its retry.
    let limit = retry_times.len() as u64 + 1;
    let due = store.in_time(store.due_warm_vaults(now_ms(), limit)).await?;
    let vault = due.into_iter().find(|id| !retry_times.contains_key(id));
    let result = log.paced(store.run_warm_step_for(vault.as_deref(), now_ms())).await;
    let Some(vault) = vault else {
        return result.map(|()| Next::more_if(retry_times.is_empty()));
    };
    if record_item(format!("vault {vault}"), result).is_none() {
        let pause =
            (started.elapsed() * FAILURE_PAUSE_FACTOR).clamp(IDLE_INTERVAL, MAX_FAILURE_PAUSE);
        retry_times.insert(vault, Instant::now() + pause);
    }
    Ok(Next::More)
}
