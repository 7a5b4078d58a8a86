//! Detection of database rollbacks. If an edge is ahead of the log, either the database is an old copy or the edge is
//! faulty.

use std::time::Duration;

use bytes::Bytes;
use tokio::{
    sync::Mutex,
    time::{Instant, timeout},
};
use wcdn_gossip::frame::{Frame, IssuerKeys};
use wcdn_proto::Position;
use wcdn_store::Store;

use crate::{records::Records, refusal::Refusal};

/// Minimum interval between new log epochs triggered by edge reports.
const MIN_NEW_LOG_EPOCH_INTERVAL: Duration = Duration::from_secs(10);

/// How long a registration waits for the store to compare the edge's frame. Edges must be able to register while it is down.
const LOG_FRAME_COMPARE_TIMEOUT: Duration = Duration::from_secs(2);

/// A check for whether the database is older than the log that edges have seen.
#[derive(Debug)]
pub struct RollbackCheck {
    /// Keys of this cluster's control planes. A frame that they signed was once in the log.
    issuers: IssuerKeys,
    /// When an edge report last started a new epoch. Locked while one is being started.
    last_epoch_change: Mutex<Option<Instant>>,
}

#[wcdn_boxed::boxed]
impl RollbackCheck {
    /// Creates a check that trusts frames signed by `issuers`.
    pub fn new(issuers: IssuerKeys) -> Self {
        Self { issuers, last_epoch_change: Mutex::new(None) }
    }

    /// Verifies an edge's reported position, using a frame that it holds as proof. A frame signed by this cluster
    /// beyond the end of the log proves that the database was replaced by an older copy. Positions would be ambiguous,
    /// so a new log epoch starts above that frame.
    ///
    /// A claim without such a frame never starts an epoch: any edge can claim to be ahead, and a new epoch makes all
    /// edges refetch everything. Because of that cost, even justified epoch changes are rate limited.
    ///
    /// # Errors
    /// [`Refusal::Unproven`] if the edge claims a position beyond the log without proof.
    pub async fn verify_position(
        &self,
        records: &Records,
        applied: Position,
        proof: Bytes,
    ) -> Result<(), Refusal> {
        let Records { store, log, .. } = records;
        let proven = match self.find_conflicting_position(store, &proof).await {
            // No position of this epoch can be trusted any more.
            Some(at) => Position { seq: u64::MAX, ..at },
            None => self.verified_position_beyond_head(proof, log.head()),
        };
        if log.catch_up(applied.max(proven)).await {
            return Ok(());
        }
        let stored = store.in_time(store.head()).await?;
        let mut last_epoch_change = self.last_epoch_change.lock().await;
        let head = log.head().max(stored);
        if applied.max(proven) <= head {
            return Ok(());
        }
        if proven <= head {
            tracing::error!(
                epoch = head.epoch,
                seq = head.seq,
                edge_epoch = applied.epoch,
                edge_seq = applied.seq,
                "an edge reports a position beyond the end of the event log without proof; either the edge is \
                 faulty or compromised, or the database is an old copy and must be installed with \
                 `wcdn-control-plane restore`"
            );
            return Err(Refusal::Unproven { applied, head });
        }
        if last_epoch_change.is_some_and(|at| at.elapsed() < MIN_NEW_LOG_EPOCH_INTERVAL) {
            return Err(Refusal::Full { what: "log epoch changes in a short time" });
        }
        tracing::error!(
            epoch = head.epoch,
            seq = head.seq,
            edge_epoch = proven.epoch,
            edge_seq = proven.seq,
            "an edge has a signed frame beyond the end of the event log, so the database is an old copy; \
             starting a new log epoch"
        );
        let new_head = log.raise_beyond(proven).await?;
        *last_epoch_change = Some(Instant::now());
        match applied <= new_head {
            true => Ok(()),
            false => Err(Refusal::Unproven { applied, head: new_head }),
        }
    }

    /// Returns the position of a signed frame if the log has other events there. That happens when a failover that kept the
    /// epoch lost commits, and new events have taken their positions.
    async fn find_conflicting_position(&self, store: &Store, frame: &Bytes) -> Option<Position> {
        if !store.is_failover_lossless() || frame.is_empty() {
            return None;
        }
        let last = Frame::open(frame.clone(), &self.issuers).ok()?.last();
        let comparison = store.in_time(store.conflicts_with_log_frame(frame, last));
        if !timeout(LOG_FRAME_COMPARE_TIMEOUT, comparison).await.ok()?.ok()? {
            return None;
        }
        tracing::error!(
            epoch = last.epoch,
            seq = last.seq,
            "an edge has an event that is missing from the event log; check that PostgreSQL replicates \
             synchronously"
        );
        Some(last)
    }

    /// Returns the position beyond `head` that a signed frame proves, or the origin if it proves none. Most frames are
    /// not ahead, and skip the signature check.
    fn verified_position_beyond_head(&self, frame: Bytes, head: Position) -> Position {
        match Frame::peek(&frame) {
            Ok((_, last)) if last > head => {
                Frame::open(frame, &self.issuers).map_or(Position::ORIGIN, |frame| frame.last())
            }
            Ok(_) | Err(_) => Position::ORIGIN,
        }
    }
}
