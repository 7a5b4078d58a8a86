//! Background tasks: detecting unresponsive nodes, saving receipts and pruning old log frames.

use std::{error::Error, sync::Arc, time::Duration};

use serde_json::json;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use wcdn_config as config;
use wcdn_proto::{NodeId, Span, pb::admin::v1::Receipt};
use wcdn_store::{
    StoreError,
    audit::model::{AuditAction, AuditDraft},
    jobs::FencingToken,
    log::prune::Retention,
};

use crate::{
    auth::AccessControl,
    fleet::{
        Nodes,
        tracker::{NodeStatus, State, Unsaved},
    },
    log::LogError,
    metrics::Metrics,
    records::Records,
};

/// Interval between sweeps of nodes and receipts. A receipt settles up to this long after a lease expires.
const NODE_SWEEP_INTERVAL: Duration = Duration::from_millis(100);

/// Maximum batches of one cleanup job per pruning pass, so that its backlog cannot starve the other jobs.
const MAX_BATCHES_PER_PASS: usize = 100;

/// Interval between pruning passes while no job has a backlog.
const LOG_PRUNE_INTERVAL: Duration = Duration::from_secs(60);

const DAY_MS: u64 = 86_400_000;

/// Maximum receipts per transaction. A batch blocks changes for a few milliseconds.
const RECEIPT_BATCH_SIZE: usize = 1_000;

/// Interval between flushes of buffered audit entries.
const AUDIT_FLUSH_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between writes of the keys' last-used times.
const KEY_USAGE_SAVE_INTERVAL: Duration = Duration::from_secs(5);

/// Interval between reads of the nodes that registered with other control planes.
const NODE_SYNC_INTERVAL: Duration = Duration::from_secs(5);

/// State shared by the background tasks.
#[derive(Debug, Clone)]
pub struct BackgroundTasks {
    pub records: Records,
    pub access: Arc<AccessControl>,
    pub nodes: Arc<Nodes>,
    pub metrics: Arc<Metrics>,
}

#[wcdn_boxed::boxed]
impl BackgroundTasks {
    /// Detects unresponsive nodes until `shutdown`. Database writes run concurrently, so a stalled database does not
    /// delay receipts.
    pub async fn sweep_loop(&self, shutdown: CancellationToken) {
        tokio::join!(self.sweep_nodes(&shutdown), self.persist_state_loop(&shutdown));
    }

    async fn sweep_nodes(&self, shutdown: &CancellationToken) {
        let (mut ticker, mut epoch) =
            (new_interval(NODE_SWEEP_INTERVAL), self.records.log.head().epoch);
        while shutdown.run_until_cancelled(ticker.tick()).await.is_some() {
            if let Some(gossip) = &self.nodes.gossip {
                gossip.confirm(&self.nodes.tracker);
            }
            let (lost, vacated, nodes) = {
                let (mut tracker, now) = (self.nodes.tracker.lock(), Instant::now());
                (tracker.sweep(now), tracker.take_departed_nodes(), tracker.nodes(now))
            };
            self.update_pin_status(&[&lost[..], &vacated[..]].concat(), &nodes);
            for (node, _) in &lost {
                let draft = AuditDraft::system(AuditAction::NODE_LOST, node.to_string(), json!({}));
                self.records.audit.note_often(draft, Instant::now());
            }
            let head = self.records.log.head();
            if head.epoch != epoch {
                let detail = json!({"before": epoch, "after": head.epoch});
                self.records.audit.note(AuditDraft::system(
                    AuditAction::LOG_BEGUN_ANEW,
                    "",
                    detail,
                ));
                epoch = head.epoch;
            }
            self.nodes.preloads.lock().sweep(Instant::now());
            self.update_metrics(&nodes);
        }
    }

    async fn persist_state_loop(&self, shutdown: &CancellationToken) {
        let (mut ticker, mut node_sync, mut key_usage) = (
            new_interval(NODE_SWEEP_INTERVAL),
            new_interval(NODE_SYNC_INTERVAL),
            new_interval(KEY_USAGE_SAVE_INTERVAL),
        );
        let mut audit = new_interval(AUDIT_FLUSH_INTERVAL);
        loop {
            tokio::select! {
                _ = ticker.tick() => self.persist_tracker_state().await,
                _ = key_usage.tick() => self.save_key_usage().await,
                _ = audit.tick() => {
                    self.log_failure("traffic_news", self.records.store.save_served_traffic().await);
                    self.log_failure("audit", self.records.audit.write(false).await);
                    // This call also reports anything unexpected that it finds in the audit log.
                    self.log_failure("audit", self.records.audit.ends().await.map(drop));
                }
                _ = node_sync.tick(), if self.records.store.is_shared() => self.load_peer_registered_nodes().await,
                () = shutdown.cancelled() => break,
            }
        }
        // Save once more, so that nodes that just registered are still awaited after a restart.
        self.persist_tracker_state().await;
        self.log_failure("traffic_news", self.records.store.save_served_traffic().await);
        self.save_key_usage().await;
        self.records.audit.note(AuditDraft::system(AuditAction::CONTROL_PLANE_STOP, "", json!({})));
        self.log_failure("audit", self.records.audit.write(true).await);
    }

    async fn persist_tracker_state(&self) {
        let unsaved = self.nodes.tracker.lock().unsaved(Instant::now());
        self.save_nodes(&unsaved).await;
        self.find_changes_lost_at_new_epoch(&unsaved.doubtful).await;
        for receipts in unsaved.done.chunks(RECEIPT_BATCH_SIZE) {
            self.save_receipts(receipts).await;
        }
    }

    /// Saves when keys were last used. A failed write is not retried: the key's next use records it again.
    async fn save_key_usage(&self) {
        let key_usage = self.access.keyring.uses.take();
        if !key_usage.is_empty() {
            self.log_failure("uses", self.records.store.note_uses(&key_usage).await);
        }
    }

    /// Loads the nodes that registered with other control planes.
    async fn load_peer_registered_nodes(&self) {
        match self.records.store.in_time(self.records.store.nodes()).await {
            Ok(nodes) => self.nodes.tracker.lock().learn(nodes, Instant::now()),
            Err(error) => self.log_failure("nodes", Err(error)),
        }
    }

    /// Determines which changes were lost when a new log epoch began.
    async fn find_changes_lost_at_new_epoch(&self, uncertain_ids: &[String]) {
        let epoch = self.nodes.tracker.lock().epoch();
        for ids in uncertain_ids.chunks(RECEIPT_BATCH_SIZE) {
            match self.records.store.those_there(ids).await {
                Ok(existing) => {
                    self.nodes.tracker.lock().found(ids, &existing, epoch, Instant::now())
                }
                Err(error) => return self.log_failure("receipts", Err(error)),
            }
        }
    }

    async fn save_nodes(&self, unsaved: &Unsaved) {
        if unsaved.lost.is_empty() && unsaved.registered.is_empty() && unsaved.departed.is_empty() {
            return;
        }
        let store = &self.records.store;
        let result = store.remember(&unsaved.registered, &unsaved.lost, &unsaved.departed).await;
        if result.is_err() {
            self.nodes.tracker.lock().put_back(unsaved);
        }
        self.log_failure("nodes", result);
    }

    async fn save_receipts(&self, receipts: &[Receipt]) {
        let result = self.records.store.keep_receipts(receipts).await;
        // Receipts that were not saved stay in memory and are retried.
        if result.is_ok() {
            self.nodes.tracker.lock().kept(receipts);
        }
        self.log_failure("receipts", result);
    }

    fn log_failure<E: Error + 'static>(&self, chore: &'static str, result: Result<(), E>) {
        if let Err(error) = result {
            self.metrics.chore_failed(chore);
            tracing::error!(
                chore,
                error = &error as &dyn Error,
                "background database task failed; retrying"
            );
        }
    }

    /// Updates pin status: lost nodes no longer hold pins, and all other nodes are expected to.
    fn update_pin_status(&self, lost: &[(NodeId, u64)], nodes: &[NodeStatus]) {
        let present = nodes.iter().filter(|node| node.state != State::Lost);
        let counts = {
            let state = self.records.log.state().read();
            let mut pins = self.nodes.pins.lock();
            lost.iter().for_each(|(node, session)| pins.lost(node, *session));
            pins.expect(present.map(|node| &node.who.region));
            pins.settle(state.pins());
            pins.counts()
        };
        counts.named().into_iter().for_each(|(state, count)| self.metrics.pins(state, count));
    }

    fn update_metrics(&self, nodes: &[NodeStatus]) {
        let (open, forgotten) = {
            let mut tracker = self.nodes.tracker.lock();
            (tracker.open_receipts(), tracker.forgotten())
        };
        self.metrics.forgotten_receipts.inc_by(forgotten);
        self.metrics.open_receipts.set(i64::try_from(open).unwrap_or(i64::MAX));
        for state in [State::Live, State::Unconfirmed, State::Fenced, State::Lost] {
            let count = nodes.iter().filter(|node| node.state == state).count();
            self.metrics.nodes(state.as_str(), count);
        }
    }

    /// Periodically deletes old log frames, changes and audit entries.
    pub async fn prune_loop(&self, log: config::Log, audit: config::Audit, fence: FencingToken) {
        let mut ticker = new_interval(LOG_PRUNE_INTERVAL);
        loop {
            ticker.tick().await;
            let store = &self.records.store;
            let now_ms = match store.in_time(store.head_and_time()).await {
                Ok((_, now_ms)) => now_ms,
                Err(error) => {
                    self.log_failure("prune", Err(error));
                    continue;
                }
            };
            let cutoff = |age: Span| now_ms.saturating_sub(duration_to_ms(age.duration()));
            let before_ms = cutoff(log.retention);
            let mut has_backlog = match store.in_time(store.beyond(log.max_frames)).await {
                Ok(up_to) => {
                    let retention = Retention { before_ms, upto: up_to };
                    self.finish_job("prune_log", self.prune_change_log(retention, fence).await)
                }
                Err(error) => self.finish_job("prune_log", Err(error)),
            };
            let changes = run_batches(|| store.prune_changes(before_ms, now_ms, fence)).await;
            has_backlog |= self.finish_job("prune_changes", changes);
            let entries = self.prune_audit_log(cutoff(audit.retention), fence).await;
            has_backlog |= self.finish_job("prune_audit", entries);
            let deploys = self.prune_deploys(now_ms, fence).await;
            has_backlog |= self.finish_job("prune_deploys", deploys);
            let notification = store.notify_expiring_keys(now_ms, fence);
            self.log_failure("ends_of_keys", store.in_time(notification).await);
            if has_backlog {
                ticker.reset_immediately();
            }
        }
    }

    /// Logs a cleanup job's failure. Returns whether the job succeeded and has more to do.
    fn finish_job<E: Error + 'static>(&self, chore: &'static str, result: Result<bool, E>) -> bool {
        let has_backlog = matches!(result, Ok(true));
        self.log_failure(chore, result.map(drop));
        has_backlog
    }

    /// Prunes the log in small batches so that changes are not starved.
    async fn prune_change_log(
        &self,
        retention: Retention,
        fence: FencingToken,
    ) -> Result<bool, LogError> {
        let log = &self.records.log;
        run_batches(|| async move {
            let count = log.paced(log.prune(retention, fence)).await?;
            self.metrics.pruned_frames.inc_by(count);
            Ok::<_, LogError>(count > 0)
        })
        .await
    }

    /// Removes deleted and abandoned deploys in small batches.
    async fn prune_deploys(&self, now_ms: u64, fence: FencingToken) -> Result<bool, StoreError> {
        let Records { store, log, .. } = &self.records;
        run_batches(|| {
            log.paced(async move { store.in_time(store.prune_deploys(now_ms, fence)).await })
        })
        .await
    }

    /// Prunes the audit log in small batches, and by whole days, because each pruning adds an entry.
    async fn prune_audit_log(
        &self,
        before_ms: u64,
        fence: FencingToken,
    ) -> Result<bool, StoreError> {
        let Records { store, log, .. } = &self.records;
        let before_ms = before_ms - before_ms % DAY_MS;
        store.in_time(store.reserve_freed_names()).await?;
        run_batches(|| {
            log.paced(async move { store.in_time(store.prune_audit(before_ms, fence)).await })
        })
        .await
    }
}

fn new_interval(period: Duration) -> Interval {
    let mut ticker = interval(period);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticker
}

/// Repeats `batch` until it returns false, at most [`MAX_BATCHES_PER_PASS`] times. Returns whether more work may remain.
async fn run_batches<E, F>(mut batch: impl FnMut() -> F) -> Result<bool, E>
where
    F: Future<Output = Result<bool, E>>,
{
    for _ in 0..MAX_BATCHES_PER_PASS {
        if !batch().await? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn duration_to_ms(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Backend, on_both};

    #[tokio::test]
    async fn cleanup_backlog_is_split_across_passes() {
        let mut remaining = MAX_BATCHES_PER_PASS + 2;
        for expected in [(Ok(true), 2), (Ok(false), 0)] {
            let has_backlog = run_batches(|| {
                remaining -= 1;
                std::future::ready(Ok::<_, ()>(remaining > 0))
            })
            .await;
            assert_eq!((has_backlog, remaining), expected);
        }
    }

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
