//! The grace period for an unreachable keeper, during which its blobs are not fetched from an aggregator.

use std::{collections::HashMap, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_types::NodeId;

/// The keepers that recently failed to respond. All blobs share one grace period for each outage.
#[derive(Debug, Default)]
pub(super) struct Outages(Mutex<HashMap<NodeId, Outage>>);

#[derive(Debug)]
struct Outage {
    first_failure: Instant,
    last_failure: Instant,
}

/// Long enough for a restart.
const GRACE_PERIOD: Duration = Duration::from_secs(10);

/// Time without a failure after which an outage is forgotten, because the edge may have left the ring.
const RETENTION: Duration = Duration::from_secs(60);

impl Outages {
    /// Records the result of a request, and returns whether to wait for the keeper.
    pub(super) fn should_wait(&self, keeper: &NodeId, is_reachable: bool) -> bool {
        let now = Instant::now();
        let mut outages = self.0.lock();
        outages.retain(|_, outage| now < outage.last_failure + RETENTION);
        if is_reachable {
            outages.remove(keeper);
            return false;
        }
        let new = Outage { first_failure: now, last_failure: now };
        let outage = outages.entry(keeper.clone()).or_insert(new);
        outage.last_failure = now;
        now < outage.first_failure + GRACE_PERIOD
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn each_outage_of_a_keeper_has_one_grace_period() {
        let outages = Outages::default();
        let keeper: NodeId = "keeper".parse().unwrap();
        assert!(outages.should_wait(&keeper, false));
        advance(GRACE_PERIOD).await;
        assert!(!outages.should_wait(&keeper, false));
        assert!(!outages.should_wait(&keeper, true));
        assert!(outages.should_wait(&keeper, false));
        advance(RETENTION).await;
        assert!(outages.should_wait(&keeper, false));
    }
}
