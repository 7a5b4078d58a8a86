//! Analytics maintenance, run by one control plane at a time. It adds control-plane activity to the metrics, compacts
//! the per-content counts of finished hours, enforces traffic caps, records the daily summary and prunes old data.

use std::{sync::Arc, time::Duration};

use tokio::time::{Interval, MissedTickBehavior, interval};
use wcdn_config as config;
use wcdn_store::{Store, StoreError, jobs::FencingToken, now_ms};

use super::daily;
use crate::{jobs::Jobs, metrics::Metrics};

/// Interval between passes that add control-plane activity to the metrics.
const ACTIVITY_INGEST_INTERVAL: Duration = Duration::from_secs(5);

/// Interval between comparisons of recorded traffic with caps.
const CAP_INTERVAL: Duration = Duration::from_secs(2);

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3_600);

/// Starts the maintenance job. It runs here only while no other control plane runs it.
pub fn start(jobs: &Jobs, store: Store, metrics: Arc<Metrics>, retention: &config::Analytics) {
    let work = AnalyticsMaintenance { store, metrics, retention: retention.clone() };
    jobs.run_as_singleton("analytics", move |fence| work.clone().run(fence));
}

#[derive(Clone)]
struct AnalyticsMaintenance {
    store: Store,
    metrics: Arc<Metrics>,
    retention: config::Analytics,
}

impl AnalyticsMaintenance {
    async fn run(self, fence: FencingToken) {
        // Compaction can take long, and must not delay the caps.
        tokio::join!(self.enforce_caps(fence), self.maintain(fence));
    }

    async fn enforce_caps(&self, fence: FencingToken) {
        let mut ticker = new_interval(CAP_INTERVAL);
        loop {
            ticker.tick().await;
            self.log_failure(
                "traffic_caps",
                self.store.enforce_traffic_caps(now_ms(), fence).await,
            );
        }
    }

    async fn maintain(&self, fence: FencingToken) {
        let (mut activity, mut minute, mut hour) =
            (new_interval(ACTIVITY_INGEST_INTERVAL), new_interval(MINUTE), new_interval(HOUR));
        loop {
            let (chore, result) = tokio::select! {
                _ = activity.tick() => ("traffic_news", self.ingest_activity(fence).await),
                _ = minute.tick() => ("traffic_contents", self.roll_up(fence).await),
                _ = hour.tick() => ("traffic_old", self.prune_expired_analytics(fence).await),
            };
            self.log_failure(chore, result);
        }
    }

    fn log_failure(&self, chore: &'static str, result: Result<(), StoreError>) {
        if let Err(error) = result {
            self.metrics.chore_failed(chore);
            let error = &error as &dyn std::error::Error;
            tracing::error!(chore, error, "analytics maintenance failed; retrying");
        }
    }

    async fn ingest_activity(&self, fence: FencingToken) -> Result<(), StoreError> {
        while self.store.aggregate_activity(fence).await? {}
        Ok(())
    }

    async fn roll_up(&self, fence: FencingToken) -> Result<(), StoreError> {
        self.store.compact_contents(now_ms(), fence).await?;
        daily::record_summary(&self.store, now_ms(), fence).await
    }

    async fn prune_expired_analytics(&self, fence: FencingToken) -> Result<(), StoreError> {
        self.store.snapshot_stored_bytes(now_ms(), fence).await?;
        // Prune in small batches so that other writers are not starved.
        let prune = || self.store.prune_analytics(&self.retention, now_ms(), fence);
        while self.store.in_time(prune()).await? {}
        Ok(())
    }
}

fn new_interval(period: Duration) -> Interval {
    let mut ticker = interval(period);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticker
}
