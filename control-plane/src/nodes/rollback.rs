//! Edges that hold more of the log than there is: the store was brought back, or they are wrong.

use std::time::Duration;

use bytes::Bytes;
use tokio::{
    sync::Mutex,
    time::{Instant, timeout},
};
use wcdn_gossip::frame::{Frame, IssuerKeys};
use wcdn_proto::Position;

use crate::{records::Records, refusal::Refusal, store::Store};

/// Between two logs that are begun because of what edges say.
const BETWEEN_EPOCHS: Duration = Duration::from_secs(10);

/// How long a registration waits for the store to compare the edge's frame. Edges must be able to register while it is down.
const COMPARE_TIMEOUT: Duration = Duration::from_secs(2);

/// Finds out whether the store is an older one than edges know.
#[derive(Debug)]
pub(crate) struct RollbackCheck {
    /// Of the control planes of this cluster: what they signed, they wrote.
    issuers: IssuerKeys,
    /// When a log was begun because of what an edge said; held while one is.
    raised: Mutex<Option<Instant>>,
}

impl RollbackCheck {
    /// By frames that these have signed.
    pub(crate) fn new(issuers: IssuerKeys) -> Self {
        Self { issuers, raised: Mutex::new(None) }
    }

    /// Takes what an edge says it has applied, and a frame that it holds. A frame that was signed by us
    /// and lies beyond the log proves that the file of the store is an older one that was put back by
    /// hand: positions would mean two things. So a new log begins, above that frame.
    ///
    /// Without such a frame nothing begins: any edge can claim to be ahead, and a new log makes all of
    /// them fetch everything again. It is dear when it is due, too, so it is bounded in how often.
    ///
    /// # Errors
    /// [`Refusal::Unproven`], if the edge claims more than there is, and has not proven it.
    pub(crate) async fn believe(
        &self,
        records: &Records,
        applied: Position,
        proof: Bytes,
    ) -> Result<(), Refusal> {
        let Records { store, log, .. } = records;
        let proven = match self.conflict(store, &proof).await {
            // No position of this epoch can be trusted any more.
            Some(at) => Position { seq: u64::MAX, ..at },
            None => self.proven(proof, log.head()),
        };
        if log.catch_up(applied.max(proven)).await {
            return Ok(());
        }
        let stored = store.in_time(store.head()).await?;
        let mut raised = self.raised.lock().await;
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
        if raised.is_some_and(|at| at.elapsed() < BETWEEN_EPOCHS) {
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
        let begun = log.raise_beyond(proven).await?;
        *raised = Some(Instant::now());
        match applied <= begun {
            true => Ok(()),
            false => Err(Refusal::Unproven { applied, head: begun }),
        }
    }

    /// Returns the position of a signed frame if the log has other events there. That happens when a failover that kept the
    /// epoch lost commits, and new events have taken their positions.
    async fn conflict(&self, store: &Store, frame: &Bytes) -> Option<Position> {
        if !store.keeps_epoch() || frame.is_empty() {
            return None;
        }
        let last = Frame::open(frame.clone(), &self.issuers).ok()?.last();
        let comparing = store.in_time(store.conflicts_with(frame, last));
        if !timeout(COMPARE_TIMEOUT, comparing).await.ok()?.ok()? {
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

    /// How far a log reached that was written by us, by a frame of it. Most frames are old ones, and
    /// need no look at their signature.
    fn proven(&self, frame: Bytes, head: Position) -> Position {
        match Frame::peek(&frame) {
            Ok((_, last)) if last > head => {
                Frame::open(frame, &self.issuers).map_or(Position::ORIGIN, |frame| frame.last())
            }
            Ok(_) | Err(_) => Position::ORIGIN,
        }
    }
}
