//! Admission of edges that follow the event log of an unrelated database, such as the one that an empty control plane replaces.

use std::time::Duration;

use tokio::{sync::Mutex, time::Instant};
use wcdn_proto::{Position, lineage::log_lineage, pb::edge::v1::FollowedLog};
use wcdn_store::{
    Store, StoreError,
    fleet::{model::NodeRegistration, unrelated::UnrelatedEdge},
    now_ms,
};

use crate::{records::Records, refusal::Refusal};

/// Minimum interval between log epochs that start for an edge that was not adopted. The edge cannot prove its own epoch,
/// and a new one empties every memory cache.
const MIN_UNADOPTED_RAISE_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// How far the epoch of such an edge may be ahead of the clock.
const MAX_CLOCK_SKEW_MS: u64 = 24 * 60 * 60 * 1_000;

/// The highest epoch that can be adopted. Higher ones could exhaust the range of epochs.
const MAX_EPOCH: u64 = 1 << 62;

/// The check of whether a registering edge follows this control plane's log.
#[derive(Debug)]
pub struct LineageCheck {
    lineage: String,
    /// Locked while an epoch is being started.
    last_unadopted_raise: Mutex<Option<Instant>>,
}

/// Lists the edges that reject this database's log, whichever replica they connect to.
///
/// # Errors
/// Database errors.
pub async fn unrelated_edges(store: &Store) -> Result<Vec<UnrelatedEdge>, StoreError> {
    store.in_time(store.unrelated_edges()).await
}

impl LineageCheck {
    pub(super) fn new(edge_pepper: &[u8; 32]) -> Self {
        Self { lineage: log_lineage(edge_pepper), last_unadopted_raise: Mutex::new(None) }
    }

    /// Returns this log's lineage, as edges know it.
    pub fn id(&self) -> &str {
        &self.lineage
    }

    /// Returns whether the edge follows this log, and records it otherwise. An edge of this lineage needs no database access.
    ///
    /// # Errors
    /// [`Refusal::Invalid`], and database errors.
    pub async fn admit(
        &self,
        records: &Records,
        edge: &NodeRegistration,
        followed: &FollowedLog,
    ) -> Result<bool, Refusal> {
        if self.is_related(records, followed).await? {
            return Ok(true);
        }
        let epoch = followed.epoch;
        if epoch > MAX_EPOCH {
            let problem = format!("is {epoch}; the maximum is {MAX_EPOCH}");
            return Err(Refusal::invalid("followed_log.epoch", problem));
        }
        let store = &records.store;
        let is_adopted = store.in_time(store.is_epoch_adopted(epoch)).await?;
        if (is_adopted || !followed.in_use) && self.exceed_epoch(records, epoch, is_adopted).await?
        {
            store.remove_unrelated_edge(&edge.node).await?;
            return Ok(true);
        }
        let edge = UnrelatedEdge { node: edge.node.clone(), region: edge.region.clone(), epoch };
        if store.in_time(store.record_unrelated_edge(&edge)).await? {
            tracing::error!(
                node = %edge.node, region = %edge.region,
                "an edge follows the event log of another database and ignores this control plane; restore that \
                 database, or run `wcdn-control-plane adopt-edges` to discard the edge's sites and names"
            );
        }
        Ok(false)
    }

    async fn is_related(&self, records: &Records, followed: &FollowedLog) -> Result<bool, Refusal> {
        // An edge that crashed just after it changed logs has the new epoch and the old lineage.
        if followed.lineage == self.lineage || followed.epoch == records.log.head().epoch {
            return Ok(true);
        }
        if !followed.lineage.is_empty() {
            return Ok(false);
        }
        // The edge saved no lineage, but its sites cannot come from an empty database.
        let store = &records.store;
        Ok(!followed.in_use || store.in_time(store.has_any_file()).await?)
    }

    /// Ensures that the log's epoch is above `epoch`, because edges never move to a lower one. Returns false if a limit
    /// prevents that.
    async fn exceed_epoch(
        &self,
        records: &Records,
        epoch: u64,
        is_adopted: bool,
    ) -> Result<bool, Refusal> {
        let Records { store, log, .. } = records;
        let mut last_raise = self.last_unadopted_raise.lock().await;
        if log.catch_up(Position { epoch: epoch + 1, seq: 0 }).await {
            return Ok(true);
        }
        let is_limited = epoch > now_ms().saturating_add(MAX_CLOCK_SKEW_MS)
            || last_raise.is_some_and(|at| at.elapsed() < MIN_UNADOPTED_RAISE_INTERVAL);
        if is_limited && !is_adopted {
            return Ok(false);
        }
        let head = store.in_time(store.raise_epoch_above(epoch)).await?;
        if !is_adopted {
            *last_raise = Some(Instant::now());
        }
        tracing::warn!(
            epoch = head.epoch,
            edge_epoch = epoch,
            "started a new log epoch, so that edges of an unrelated event log can follow this one"
        );
        // The database is already at `head`, so this only loads the new epoch.
        log.raise_beyond(head).await?;
        Ok(true)
    }
}
