//! Analytics maintenance, run by one control plane at a time. It adds control-plane activity to the metrics, compacts
//! the per-content counts of finished hours, records the daily summary and prunes old data.

use std::{sync::Arc, time::Duration};

use tokio::time::{Interval, MissedTickBehavior, interval};

use super::daily;
use crate::{
    config,
    jobs::Jobs,
    metrics::Metrics,
    store::{Store, StoreError, jobs::Fence, now_ms},
};

/// Interval between passes that add control-plane activity to the metrics.
const NEWS: Duration = Duration::from_secs(5);

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3_600);

/// Starts the maintenance job. It runs here only while no other control plane runs it.
pub(crate) fn start(jobs: &Jobs, store: Store, metrics: Arc<Metrics>, keeps: &config::Analytics) {
    let work = Work { store, metrics, keeps: keeps.clone() };
    jobs.run_as_singleton("analytics", move |fence| work.clone().run(fence));
}

#[derive(Clone)]
struct Work {
    store: Store,
    metrics: Arc<Metrics>,
    keeps: config::Analytics,
}

impl Work {
    async fn run(self, fence: Fence) {
        let (mut news, mut minute, mut hour) = (every(NEWS), every(MINUTE), every(HOUR));
        loop {
            let (chore, done) = tokio::select! {
                _ = news.tick() => ("traffic_news", self.take_news(fence).await),
                _ = minute.tick() => ("traffic_contents", self.close(fence).await),
                _ = hour.tick() => ("traffic_old", self.forget(fence).await),
            };
            if let Err(error) = done {
                self.metrics.chore_failed(chore);
                let error = &error as &dyn std::error::Error;
                tracing::error!(chore, error, "analytics maintenance failed; retrying");
            }
        }
    }

    async fn take_news(&self, fence: Fence) -> Result<(), StoreError> {
        while self.store.take_news(fence).await? {}
        Ok(())
    }

    async fn close(&self, fence: Fence) -> Result<(), StoreError> {
        self.store.pack_contents(now_ms(), fence).await?;
        daily::tell(&self.store, now_ms(), fence).await
    }

    async fn forget(&self, fence: Fence) -> Result<(), StoreError> {
        self.store.note_stored(now_ms(), fence).await?;
        // Prune in small batches so that other writers are not starved.
        let prune = || self.store.prune_figures(&self.keeps, now_ms(), fence);
        while self.store.in_time(prune()).await? {}
        Ok(())
    }
}

fn every(pause: Duration) -> Interval {
    let mut round = interval(pause);
    round.set_missed_tick_behavior(MissedTickBehavior::Delay);
    round
}
