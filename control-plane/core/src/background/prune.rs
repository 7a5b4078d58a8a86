//! Jobs that delete old log frames, changes, audit entries and deploys.
//!
//! Each pass deletes one small batch, so that neither a change nor another cleanup waits for a backlog.

use std::{sync::Arc, time::Duration};

use futures_util::{FutureExt as _, future::BoxFuture};
use wcdn_config::{self as config, Config};
use wcdn_proto::Span;
use wcdn_store::{StoreError, jobs::FencingToken, log::prune::Retention};

use crate::{
    jobs::{Job, JobError, Jobs, Next},
    metrics::Metrics,
    records::Records,
};

/// Interval between passes while a job has no backlog.
const INTERVAL: Duration = Duration::from_secs(60);

const DAY_MS: u64 = 86_400_000;

type Pass = for<'a> fn(&'a mut Pruner) -> BoxFuture<'a, Result<Next, JobError>>;

#[derive(Clone)]
struct Pruner {
    records: Records,
    metrics: Arc<Metrics>,
    log: config::Log,
    audit_retention: Span,
    fence: FencingToken,
}

/// Adds the jobs, which run on one control plane at a time.
pub fn add_jobs(config: &Config, records: &Records, metrics: &Arc<Metrics>, jobs: &Jobs) {
    let records = records.clone();
    let metrics = Arc::clone(metrics);
    let log = config.log.clone();
    let audit_retention = config.audit.retention;
    jobs.add_singleton("prune", move |fence, leased| {
        let pruner = Pruner {
            records: records.clone(),
            metrics: Arc::clone(&metrics),
            log: log.clone(),
            audit_retention,
            fence,
        };
        let mut add =
            |name, pass: Pass| leased.add(Job::new(name, pruner.clone(), pass).every(INTERVAL));
        add("prune-event-log", |it| it.prune_event_log().boxed());
        add("prune-changes", |it| it.prune_changes().boxed());
        add("prune-audit-log", |it| it.prune_audit_log().boxed());
        add("prune-deploys", |it| it.prune_deploys().boxed());
        add("notify-expiring-keys", |it| it.notify_expiring_keys().boxed());
    });
}

impl Pruner {
    async fn prune_event_log(&self) -> Result<Next, JobError> {
        let Records { store, log, .. } = &self.records;
        let before_ms = cutoff_ms(self.now_ms().await?, self.log.retention);
        let upto = store.in_time(store.beyond(self.log.max_frames)).await?;
        let count = log.paced(log.prune(Retention { before_ms, upto }, self.fence)).await?;
        self.metrics.pruned_frames.inc_by(count);
        Ok(Next::more_if(count > 0))
    }

    async fn prune_changes(&self) -> Result<Next, JobError> {
        let now_ms = self.now_ms().await?;
        let before_ms = cutoff_ms(now_ms, self.log.retention);
        Ok(Next::more_if(self.records.store.prune_changes(before_ms, now_ms, self.fence).await?))
    }

    /// Prunes by whole days, because each pruning adds an entry.
    async fn prune_audit_log(&self) -> Result<Next, JobError> {
        let Records { store, log, .. } = &self.records;
        let before_ms = cutoff_ms(self.now_ms().await?, self.audit_retention);
        let before_ms = before_ms - before_ms % DAY_MS;
        store.in_time(store.reserve_freed_names()).await?;
        // The timeout must not start before the batch's turn.
        let batch = async { store.in_time(store.prune_audit(before_ms, self.fence)).await };
        Ok(Next::more_if(log.paced(batch).await?))
    }

    /// Removes deleted and abandoned deploys.
    async fn prune_deploys(&self) -> Result<Next, JobError> {
        let Records { store, log, .. } = &self.records;
        let now_ms = self.now_ms().await?;
        let batch = async { store.in_time(store.prune_deploys(now_ms, self.fence)).await };
        Ok(Next::more_if(log.paced(batch).await?))
    }

    async fn notify_expiring_keys(&self) -> Result<Next, JobError> {
        let store = &self.records.store;
        let now_ms = self.now_ms().await?;
        store.in_time(store.notify_expiring_keys(now_ms, self.fence)).await?;
        Ok(Next::Idle)
    }

    /// Returns the database's time, which also dates the pruned rows.
    async fn now_ms(&self) -> Result<u64, StoreError> {
        let store = &self.records.store;
        let (_, now_ms) = store.in_time(store.head_and_time()).await?;
        Ok(now_ms)
    }
}

fn cutoff_ms(now_ms: u64, age: Span) -> u64 {
    now_ms.saturating_sub(u64::try_from(age.duration().as_millis()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Backend, on_both};

    on_both!(pruning_with_a_lost_lease_fails_as_superseded);

    async fn pruning_with_a_lost_lease_fails_as_superseded(on: Backend) {
        let (_fresh, store) = on.store().await;
        let take = async || store.take_job("prune", "test", Duration::ZERO).await.unwrap().unwrap();
        let (lost, fence) = (take().await, take().await);
        let superseded = |done| matches!(done, Err(StoreError::Superseded { job: "prune" }));
        assert!(superseded(store.prune_audit(u64::MAX, lost).await.map(drop)));
        assert!(superseded(store.prune_changes(u64::MAX, u64::MAX, lost).await.map(drop)));
        assert!(store.prune_audit(u64::MAX, fence).await.is_ok());
        assert!(store.prune_changes(u64::MAX, u64::MAX, fence).await.is_ok());
    }
}
