//! Jobs that detect unresponsive edges, and save what a control plane has collected in memory.

pub mod prune;

use std::{sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use serde_json::json;
use tokio::time::Instant;
use wcdn_proto::{NodeId, pb::admin::v1::Receipt};
use wcdn_store::{
    StoreError,
    audit::model::{AuditAction, AuditDraft},
};

use crate::{
    auth::AccessControl,
    fleet::{
        Nodes,
        tracker::{NodeStatus, State, Unsaved},
    },
    jobs::{Job, Jobs, record_item},
    metrics::Metrics,
    records::Records,
};

/// Interval between sweeps of nodes and receipts. A receipt settles up to this long after a lease expires.
const NODE_SWEEP_INTERVAL: Duration = Duration::from_millis(100);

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

impl BackgroundTasks {
    /// Adds the jobs. The sweep uses no database, so a stalled one does not delay receipts.
    pub fn add_jobs(&self, jobs: &Jobs) {
        let state = (self.clone(), self.records.log.head().epoch);
        let sweep = Job::new("sweep-edges", state, |(tasks, epoch)| {
            async { tasks.sweep_nodes(epoch) }.boxed()
        });
        jobs.add(sweep.every(NODE_SWEEP_INTERVAL));

        // The last pass saves the edges that have just registered, so that they are still awaited after a restart.
        let receipts = Job::new("save-receipts", self.clone(), |it| it.save_tracker().boxed());
        jobs.add(receipts.every(NODE_SWEEP_INTERVAL).at_shutdown(|it| it.save_tracker().boxed()));

        let usage = Job::new("save-key-usage", self.clone(), |it| it.save_key_usage().boxed());
        jobs.add(
            usage.every(KEY_USAGE_SAVE_INTERVAL).at_shutdown(|it| it.save_key_usage().boxed()),
        );

        let store = self.records.store.clone();
        let traffic = Job::new("save-traffic", store, |store| store.save_served_traffic().boxed())
            .every(AUDIT_FLUSH_INTERVAL)
            .at_shutdown(|store| store.save_served_traffic().boxed());
        jobs.add(traffic);

        let audit = Job::new("write-audit-log", self.clone(), |it| it.write_audit_log().boxed());
        jobs.add(audit.every(AUDIT_FLUSH_INTERVAL).at_shutdown(|it| it.close_audit_log().boxed()));

        if self.records.store.is_shared() {
            let load = Job::new("load-edges", self.clone(), |it| it.load_nodes().boxed());
            jobs.add(load.every(NODE_SYNC_INTERVAL));
        }
    }

    /// Detects unresponsive nodes. `epoch` is the log epoch of the previous sweep.
    fn sweep_nodes(&self, epoch: &mut u64) {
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
        if head.epoch != *epoch {
            let detail = json!({"before": epoch, "after": head.epoch});
            self.records.audit.note(AuditDraft::system(AuditAction::LOG_BEGUN_ANEW, "", detail));
            *epoch = head.epoch;
        }
        self.nodes.preloads.lock().sweep(Instant::now());
        self.update_metrics(&nodes);
    }

    async fn write_audit_log(&self) -> Result<(), StoreError> {
        let written = self.records.audit.write(false).await;
        // This call also reports anything unexpected that it finds in the audit log.
        let checked = self.records.audit.ends().await;
        written.and(checked.map(drop))
    }

    async fn close_audit_log(&self) -> Result<(), StoreError> {
        self.records.audit.note(AuditDraft::system(AuditAction::CONTROL_PLANE_STOP, "", json!({})));
        self.records.audit.write(true).await
    }

    /// Saves nodes and receipts. Each step runs even if an earlier one fails.
    async fn save_tracker(&self) -> Result<(), StoreError> {
        let unsaved = self.nodes.tracker.lock().unsaved(Instant::now());
        let mut result = self.save_nodes(&unsaved).await;
        result = result.and(self.find_changes_lost_at_new_epoch(&unsaved.doubtful).await);
        for receipts in unsaved.done.chunks(RECEIPT_BATCH_SIZE) {
            result = result.and(self.save_receipts(receipts).await);
        }
        result
    }

    /// Saves when keys were last used. A failed write is not retried: the key's next use records it again.
    async fn save_key_usage(&self) {
        let key_usage = self.access.keyring.uses.take();
        if !key_usage.is_empty() {
            // As an item, a failure outlasts the passes that have nothing to save.
            record_item("latest batch", self.records.store.note_uses(&key_usage).await);
        }
    }

    /// Loads the nodes that registered with other control planes.
    async fn load_nodes(&self) -> Result<(), StoreError> {
        let nodes = self.records.store.in_time(self.records.store.nodes()).await?;
        self.nodes.tracker.lock().learn(nodes, Instant::now());
        Ok(())
    }

    /// Determines which changes were lost when a new log epoch began.
    async fn find_changes_lost_at_new_epoch(
        &self,
        uncertain_ids: &[String],
    ) -> Result<(), StoreError> {
        let epoch = self.nodes.tracker.lock().epoch();
        for ids in uncertain_ids.chunks(RECEIPT_BATCH_SIZE) {
            let existing = self.records.store.those_there(ids).await?;
            self.nodes.tracker.lock().found(ids, &existing, epoch, Instant::now());
        }
        Ok(())
    }

    async fn save_nodes(&self, unsaved: &Unsaved) -> Result<(), StoreError> {
        if unsaved.lost.is_empty() && unsaved.registered.is_empty() && unsaved.departed.is_empty() {
            return Ok(());
        }
        let store = &self.records.store;
        let result = store.remember(&unsaved.registered, &unsaved.lost, &unsaved.departed).await;
        if result.is_err() {
            self.nodes.tracker.lock().put_back(unsaved);
        }
        result
    }

    /// Saves receipts. After a failure, they stay in memory for the next pass.
    async fn save_receipts(&self, receipts: &[Receipt]) -> Result<(), StoreError> {
        self.records.store.keep_receipts(receipts).await?;
        self.nodes.tracker.lock().kept(receipts);
        Ok(())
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
}
