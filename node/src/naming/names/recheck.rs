//! Rechecks of names that are cached as absent.
//!
//! An upload returns before its event reaches the edges. A lookup before a cached 404 closes that gap at no cost to
//! writes. It is optional: without budget or a timely response, the cached 404 stands until the event arrives.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use tokio::time::{Instant, timeout};
use wcdn_daemon::gcra::{Rate, Spent};
use wcdn_types::pb::edge::v1::FindNamesRequest;

use super::{LookupResponse, LookupUnavailable, NameCache};
use crate::clients::Account;

/// Maximum rechecks per second for the whole edge.
const RECHECKS_PER_SECOND: u32 = 100;

/// Burst size. Together with [`RECHECK_TIMEOUT`], it keeps rechecks below half of the lookup queue.
pub(super) const RECHECK_BURST: u32 = 64;

/// Longest time that a recheck delays a 404.
pub(super) const RECHECK_TIMEOUT: Duration = Duration::from_millis(500);

/// Duration above which a recheck is slow, as it is from a distant region.
pub(super) const SLOW_RECHECK: Duration = Duration::from_millis(50);

/// Consecutive slow rechecks that start a backoff. Without one, a distant edge would add a round trip to every cached 404.
pub(super) const MAX_SLOW_RECHECKS: u64 = 8;

/// Time without rechecks after a timeout or a series of slow ones. It exceeds the timeout of a lookup, which detects an outage.
const BACKOFF: Duration = Duration::from_secs(5);

/// The edge's rate limit for rechecks. Times are nanoseconds since `started`.
#[derive(Debug)]
pub(super) struct RecheckBudget {
    started: Instant,
    rate: Rate,
    spent: Spent,
    backoff_until: AtomicU64,
    consecutive_slow: AtomicU64,
}

impl RecheckBudget {
    pub(super) fn new() -> Self {
        Self {
            started: Instant::now(),
            rate: Rate::new(RECHECKS_PER_SECOND, RECHECK_BURST).expect("the rate is not zero"),
            spent: Spent::default(),
            backoff_until: AtomicU64::new(0),
            consecutive_slow: AtomicU64::new(0),
        }
    }

    fn nanos(&self, at: Instant) -> u64 {
        u64::try_from(at.saturating_duration_since(self.started).as_nanos()).unwrap_or(u64::MAX)
    }
}

impl NameCache {
    /// Returns whether there is budget for a recheck, and a control plane is likely to respond.
    pub(super) fn can_recheck(&self) -> bool {
        let budget = &self.rechecks;
        let now = budget.nanos(Instant::now());
        !self.lookups.is_unreachable()
            && now >= budget.backoff_until.load(Relaxed)
            && budget.spent.has_room(budget.rate, now)
    }

    /// Repeats a lookup. Returns `None` if the cached result must be used.
    pub(super) async fn recheck(
        &self,
        request: FindNamesRequest,
        account: &Account,
    ) -> Option<Arc<LookupResponse>> {
        let budget = &self.rechecks;
        let pay = || {
            let charge = account.charge_lookup().map_err(|_| LookupUnavailable)?;
            let now = budget.nanos(Instant::now());
            budget.spent.take(budget.rate, now).map_err(|_| LookupUnavailable)?;
            Ok::<_, LookupUnavailable>(charge)
        };
        let started = Instant::now();
        let result = timeout(self.liveness.scale(RECHECK_TIMEOUT), self.lookup(request, pay)).await;
        if started.elapsed() > self.liveness.scale(SLOW_RECHECK) {
            budget.consecutive_slow.fetch_add(1, Relaxed);
        } else if matches!(result, Ok(Ok(_))) {
            budget.consecutive_slow.store(0, Relaxed);
        }
        if result.is_err() || budget.consecutive_slow.load(Relaxed) >= MAX_SLOW_RECHECKS {
            budget.backoff_until.store(budget.nanos(Instant::now() + BACKOFF), Relaxed);
        }
        result.ok()?.ok()
    }
}
