//! Analytics maintenance, run by one control plane at a time. It adds control-plane activity to the metrics, compacts
//! the per-content counts of finished hours, enforces traffic caps, records the daily summary and prunes old data.

use std::time::Duration;

use futures_util::FutureExt as _;
use wcdn_config as config;
use wcdn_store::{Store, StoreError, jobs::FencingToken, now_ms};

use super::daily;
use crate::jobs::{Job, Jobs, Next};

/// Interval between passes that add control-plane activity to the metrics.
const ACTIVITY_INGEST_INTERVAL: Duration = Duration::from_secs(5);

/// Interval between comparisons of recorded traffic with caps.
const CAP_INTERVAL: Duration = Duration::from_secs(2);

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3_600);

#[derive(Clone)]
struct AnalyticsMaintenance {
    store: Store,
    retention: config::Analytics,
    fence: FencingToken,
}

/// Adds the maintenance jobs, which run on one control plane at a time.
pub fn add_jobs(store: &Store, retention: &config::Analytics, jobs: &Jobs) {
    let store = store.clone();
    let retention = retention.clone();
    jobs.add_singleton("analytics", move |fence, leased| {
        let work =
            AnalyticsMaintenance { store: store.clone(), retention: retention.clone(), fence };
        let caps = Job::new("enforce-traffic-caps", work.clone(), |work| {
            work.store.enforce_traffic_caps(now_ms(), work.fence).boxed()
        });
        leased.add(caps.every(CAP_INTERVAL));
        let activity = Job::new("aggregate-activity", work.clone(), |it| it.aggregate().boxed());
        leased.add(activity.every(ACTIVITY_INGEST_INTERVAL));
        let compact = Job::new("compact-analytics", work.clone(), |it| it.roll_up().boxed());
        leased.add(compact.every(MINUTE));
        leased.add(Job::new("prune-analytics", work, |it| it.prune().boxed()).every(HOUR));
    });
}

impl AnalyticsMaintenance {
    async fn aggregate(&self) -> Result<Next, StoreError> {
        Ok(Next::more_if(self.store.aggregate_activity(self.fence).await?))
    }

    async fn roll_up(&self) -> Result<(), StoreError> {
        self.store.compact_contents(now_ms(), self.fence).await?;
        daily::record_summary(&self.store, now_ms(), self.fence).await
    }

    async fn prune(&self) -> Result<(), StoreError> {
        self.store.snapshot_stored_bytes(now_ms(), self.fence).await?;
        // Prune in small batches so that other writers are not starved.
        let prune = || self.store.prune_analytics(&self.retention, now_ms(), self.fence);
        while self.store.in_time(prune()).await? {}
        Ok(())
    }
}
