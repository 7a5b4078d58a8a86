//! Admission of edges that follow the event log of an unrelated database, such as the one that an empty control plane replaces.

use wcdn_proto::{Position, lineage::log_lineage, pb::edge::v1::FollowedLog};
use wcdn_store::{
    Store, StoreError,
    fleet::{model::NodeRegistration, unrelated::UnrelatedEdge},
};

use crate::{records::Records, refusal::Refusal};

/// The highest epoch that can be adopted. Higher ones could exhaust the range of epochs.
const MAX_EPOCH: u64 = 1 << 62;

/// The next step for an operator whose edges reject the log.
pub(crate) const REMEDY: &str = "The control plane may have started with an empty or wrong database. Stop it, and run \
    `wcdn-control-plane recover`. If you have already recovered the database, or to discard the edges' sites and names, run \
    `wcdn-control-plane adopt-edges`.";

/// The check of whether a registering edge follows this control plane's log.
#[derive(Debug)]
pub struct LineageCheck {
    lineage: String,
}

/// Lists the edges that reject this database's log, whichever replica they connect to.
///
/// # Errors
/// Database errors.
pub async fn unrelated_edges(store: &Store) -> Result<Vec<UnrelatedEdge>, StoreError> {
    store.in_time(store.unrelated_edges()).await
}

/// Returns one line that says which edges reject the log and why, or `None` if there are none.
pub(crate) fn describe(edges: &[UnrelatedEdge]) -> Option<String> {
    const MAX_NAMES: usize = 5;
    let names =
        Vec::from_iter(edges.iter().take(MAX_NAMES).map(|edge| edge.node.as_str())).join(", ");
    let subject = match edges.len() {
        0 => return None,
        1 => format!("edge {names} rejects"),
        2..=MAX_NAMES => format!("edges {names} reject"),
        count => format!("edges {names} and {} more reject", count - MAX_NAMES),
    };
    Some(format!(
        "{subject} this control plane's event log, which comes from an unrelated database; \
         deploys, purges and blocks do not apply there"
    ))
}

#[wcdn_boxed::boxed]
impl LineageCheck {
    pub(super) fn new(edge_pepper: &[u8; 32]) -> Self {
        Self { lineage: log_lineage(edge_pepper) }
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
        // The edge cannot prove its epoch, so only the operator's adoption lets it start a new one.
        if is_adopted {
            exceed_epoch(records, epoch).await?;
        }
        if is_adopted || (!followed.in_use && records.log.head().epoch > epoch) {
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
}

/// Ensures that the log's epoch is above `epoch`, because edges never move to a lower one.
async fn exceed_epoch(Records { store, log, .. }: &Records, epoch: u64) -> Result<(), Refusal> {
    if log.catch_up(Position { epoch: epoch + 1, seq: 0 }).await {
        return Ok(());
    }
    let head = store.in_time(store.raise_epoch_above(epoch)).await?;
    tracing::warn!(
        epoch = head.epoch,
        edge_epoch = epoch,
        "started a new log epoch for adopted edges"
    );
    // The database is already at `head`, so this only loads the new epoch.
    log.raise_beyond(head).await?;
    Ok(())
}
