//! Reads from a full node that is a load balancer in front of replicas at different heights.
//!
//! Any replica may serve any call. The caller therefore names the oldest checkpoint that it accepts, and a call that
//! reaches a replica behind it is repeated.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use wcdn_proto::Backoff;
use wcdn_store::{now_ms, walrus_sites::model::is_behind};
use wcdn_walrus::sites::{Observed, ServiceInfo, SuiClient, SuiError};

use super::{FullNodePool, PoolError, Priority, health};

/// Number of calls after which a node counts as behind. The waits between them add up to 5.5 seconds.
const MAX_ATTEMPTS: u32 = 9 * CALLS_PER_WAIT;

/// Number of calls between two waits. The next call may reach another replica, which is quicker than waiting for one.
const CALLS_PER_WAIT: u32 = 3;

/// First and longest wait before a call is repeated.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(1));

/// Maximum number of calls that look for a node's most advanced replica.
const MAX_PROBES: usize = 4;

/// The largest lag that is worth waiting for. Beyond it, the next replica is more likely to help.
const MAX_CATCH_UP_WAIT: Duration = Duration::from_secs(2);

/// The approximate time between two checkpoints.
const CHECKPOINT_INTERVAL: Duration = Duration::from_millis(250);

impl FullNodePool {
    /// Returns the highest checkpoint that the node in use has reported.
    pub(crate) fn known_checkpoint(&self) -> Option<u64> {
        let states = self.0.states.lock();
        states[health::select(&states, &[], Instant::now())?].checkpoint
    }

    /// Like [`Self::call`], but repeats the call until the response is from checkpoint `since` or a later one.
    pub(crate) async fn call_since<T, F: Future<Output = Result<Observed<T>, SuiError>>>(
        &self,
        priority: Priority,
        since: Option<u64>,
        request: impl Fn(SuiClient) -> F,
    ) -> Result<Observed<T>, PoolError> {
        let mut backoff = BACKOFF;
        for attempt in 1..=MAX_ATTEMPTS {
            let response = self.call(priority, &request).await?;
            if !is_behind(response.checkpoint, since) {
                return Ok(response);
            }
            if attempt < MAX_ATTEMPTS && attempt.is_multiple_of(CALLS_PER_WAIT) {
                sleep(backoff.next_delay()).await;
            }
        }
        Err(PoolError::Unavailable(format!(
            "{MAX_ATTEMPTS} responses of the full node in a row were older than checkpoint {}",
            since.unwrap_or_default()
        )))
    }

    /// Raises [`Self::known_checkpoint`] to a checkpoint that includes every transaction that has finished by now.
    ///
    /// This compares the chain's clock with the local one. If they differ, or all replicas lag, it settles for the
    /// highest checkpoint of a few calls.
    pub(crate) async fn catch_up(&self, priority: Priority) -> Result<(), PoolError> {
        let started_ms = now_ms();
        for probe in 1..=MAX_PROBES {
            let info = self.call(priority, |node| async move { node.service_info().await });
            let lag = age(&info.await?.value, started_ms);
            if lag.is_zero() {
                break;
            }
            if probe < MAX_PROBES && lag <= MAX_CATCH_UP_WAIT {
                sleep(lag + CHECKPOINT_INTERVAL).await;
            }
        }
        Ok(())
    }
}

/// Repeats a health check while it reaches replicas that lag, and returns the result of the most advanced one.
pub(super) async fn best_probe<F: Future<Output = Option<Result<ServiceInfo, SuiError>>>>(
    known_checkpoint: Option<u64>,
    probe: impl Fn() -> F,
) -> Option<Result<ServiceInfo, SuiError>> {
    let mut best = match probe().await? {
        Ok(info) => info,
        Err(error) => return Some(Err(error)),
    };
    for _ in 1..MAX_PROBES {
        if Some(best.checkpoint) >= known_checkpoint
            && age(&best, now_ms()) <= health::MAX_CHECKPOINT_AGE
        {
            break;
        }
        match probe().await {
            Some(Ok(info)) if info.checkpoint > best.checkpoint => best = info,
            Some(Ok(_)) => {}
            Some(Err(_)) | None => break,
        }
    }
    Some(Ok(best))
}

/// Returns the age of a node's latest checkpoint at `at_ms`, or zero if it is unknown.
fn age(info: &ServiceInfo, at_ms: u64) -> Duration {
    Duration::from_millis(info.timestamp_ms.map_or(0, |time_ms| at_ms.saturating_sub(time_ms)))
}
