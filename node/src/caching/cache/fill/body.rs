//! The results of reading a body: the complete body, or the reason why reading stopped.

use std::{ops::Range, sync::Arc};

use wcdn_walrus::SliverHashes;

use super::{
    error::FillError,
    origin_request::PendingRequest,
    upstream::{Download, Upstream, UpstreamError},
};
use crate::{
    entry::budget::Reservation,
    origin::attempt::AttemptError,
    peer::{attestation::Attestation, error::PeerError},
};

/// A complete body, whose slices are in the fill's state.
pub(super) struct Assembly {
    /// Who gave which part.
    pub(super) sources: Vec<Source>,
    pub(super) digest: blake3::Hash,
    pub(super) held: Reservation,
    /// Bytes of the whole blob.
    pub(super) total: u64,
    /// What a peer vouches for that gave the end of it.
    pub(super) attested: Option<Attestation>,
    /// Whether it was proved as it came.
    pub(super) is_proved: bool,
}

/// The part of a body that one gave.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) upstream: Upstream,
    /// Where the part lies in the body.
    pub(super) range: Range<u64>,
    /// Of the part; known once that has ended.
    pub(super) digest: Option<blake3::Hash>,
}

/// Why there is no body.
pub(super) enum Stop {
    /// It is too large to hold.
    Large { total: u64 },
    /// It is faster to fetch with parallel range requests. Holds the request that is already in flight, if any.
    Ranges(Arc<SliverHashes>, Option<PendingRequest>),
    /// It cannot be had.
    Failed(FillError),
}

impl From<FillError> for Stop {
    fn from(error: FillError) -> Self {
        Self::Failed(error)
    }
}

/// What ends the reading from one upstream.
pub(super) enum Trouble {
    /// It gave nothing: another may.
    Passed(UpstreamError),
    /// A peer is at its end; another, or an origin, may go on.
    Broke(PeerError),
    /// This node is asked for the blob, so that origins go on.
    Alone,
    /// It says that the blob is too large to hold.
    Large { total: u64 },
    /// A peer says so by the word of one origin alone.
    Hearsay,
    /// Its bytes, or the length it tells, are not those of the blob.
    Lied,
    /// The fill is at its end.
    Stop(Stop),
}

impl Trouble {
    /// The same, where it is the upstream of `download` that says a length.
    pub(super) fn of(self, download: &Download) -> Self {
        let Download::Peer(peer) = download else { return self };
        match self {
            Self::Passed(_) => Self::Broke(PeerError::Length),
            Self::Large { .. } if !peer.holds() => Self::Hearsay,
            trouble => trouble,
        }
    }
}

impl From<AttemptError> for Trouble {
    fn from(error: AttemptError) -> Self {
        Self::Passed(UpstreamError::Origin(error))
    }
}

impl From<PeerError> for Trouble {
    fn from(error: PeerError) -> Self {
        Self::Broke(error)
    }
}

impl From<FillError> for Trouble {
    fn from(error: FillError) -> Self {
        Self::Stop(Stop::Failed(error))
    }
}
