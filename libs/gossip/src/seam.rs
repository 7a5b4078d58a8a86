//! What the event plane asks of the program that it runs in.

use std::{error::Error, fmt, future::Future};

use bytes::Bytes;
use wcdn_types::{Events, Position};

use crate::frame::Frame;

/// Where events become true: the edge.
pub trait Sink: Send + Sync + 'static {
    /// Makes the events true here: a response that begins afterwards holds nothing that they removed,
    /// and nothing that they blocked.
    ///
    /// Frames come out of order and more than once. The first of a higher epoch makes everything
    /// that was fetched under a lower one unproven; those of a lower epoch are not given.
    fn apply(&self, events: &Events);

    /// Receives each verified frame just before [`Self::apply`] receives its events.
    fn observe_frame(&self, _frame: &Frame) {}

    /// Returns whether every event and snapshot waits for [`Self::keep`]. Otherwise only blocks and unblocks do.
    fn keeps_every_event(&self) -> bool {
        false
    }

    /// Returns whether only a snapshot from [`Catchup`] replaces the current epoch. Frames and leases of a higher
    /// epoch are then only hints, because an unrelated log can have the same signing key.
    fn changes_epoch_by_snapshot(&self) -> bool {
        false
    }

    /// Returns once the events and snapshots that were applied before this call would survive a crash. Until then,
    /// their positions are not confirmed, but later events are still applied.
    ///
    /// # Cancel safety
    /// It is dropped at shutdown.
    fn keep(&self) -> impl Future<Output = ()> + Send {
        std::future::ready(())
    }
}

/// How an edge gets what it missed: from the control plane's log.
pub trait Catchup: Send + Sync + 'static {
    /// The frames after `after`, or a snapshot if the log no longer has them or is another one. No
    /// frames say that the log ends there: it must have been read from the store, after this call
    /// began, since that counts as a confirmation of the head.
    ///
    /// # Errors
    /// [`CatchupError`] when no control plane answers; it is asked again later.
    ///
    /// # Cancel safety
    /// It is dropped when it takes more than a minute, and at shutdown: what it did so far must be
    /// true or without effect.
    fn catch_up(
        &self,
        after: Position,
    ) -> impl Future<Output = Result<CaughtUp, CatchupError>> + Send;
}

/// Where an issuer's log ends.
pub trait Head: Send + Sync + 'static {
    /// The position of the last event that is committed, read from the store after the call, or of
    /// the place before the first event if there is none.
    ///
    /// # Errors
    /// [`HeadError`] when the store does not answer; then nothing is confirmed.
    fn head(&self) -> impl Future<Output = Result<Position, HeadError>> + Send;
}

/// What was missed.
#[derive(Debug)]
pub enum CaughtUp {
    /// Encoded frames, in order, the next one first; maybe not yet all of them.
    Frames(Vec<Bytes>),
    /// Everything up to here is true in the sink by now. It must also be saved, unless [`Sink::keeps_every_event`].
    Snapshot(Position),
}

/// No control plane could be asked.
#[derive(Debug)]
pub struct CatchupError(pub Box<dyn Error + Send + Sync>);

impl fmt::Display for CatchupError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("cannot read the event log")
    }
}

impl Error for CatchupError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&*self.0)
    }
}

/// The store does not tell where the log ends.
#[derive(Debug)]
pub struct HeadError(pub Box<dyn Error + Send + Sync>);

impl fmt::Display for HeadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("cannot read the latest event log position")
    }
}

impl Error for HeadError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&*self.0)
    }
}
