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
    /// The upstream of each part.
    pub(super) sources: Vec<Source>,
    pub(super) digest: blake3::Hash,
    pub(super) held: Reservation,
    /// Bytes of the whole blob.
    pub(super) total: u64,
    /// The attestation of the peer that sent the end of the body.
    pub(super) attested: Option<Attestation>,
    /// Whether the body was verified while it arrived.
    pub(super) is_proved: bool,
}

/// The part of a body that one upstream sent.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) upstream: Upstream,
    /// Position of the part in the body.
    pub(super) range: Range<u64>,
    /// Digest of the part, once the part is complete.
    pub(super) digest: Option<blake3::Hash>,
}

/// The reason that a fill has no body.
pub(super) enum Stop {
    /// The blob is too large for one cache entry.
    Large { total: u64 },
    /// The blob is faster to fetch with parallel range requests. Holds the request that is already in flight, if any.
    Ranges(Arc<SliverHashes>, Option<PendingRequest>),
    /// Storage nodes did not return the hashes that a slice needs.
    NoHashes,
    /// The fetch failed.
    Failed(FillError),
}

impl From<FillError> for Stop {
    fn from(error: FillError) -> Self {
        Self::Failed(error)
    }
}

/// The reason that reading from one upstream stopped.
pub(super) enum Trouble {
    /// The upstream failed, and another can be tried.
    Passed(UpstreamError),
    /// A peer failed. Another peer or an origin can continue the body.
    Broke(PeerError),
    /// A peer has requested the blob from this edge, so only origins may continue the body.
    Alone,
    /// The upstream reports that the blob is too large for one cache entry.
    Large { total: u64 },
    /// A peer reports that the blob is too large, but only one origin has confirmed it.
    Hearsay,
    /// The upstream's bytes or length do not match the blob.
    Lied,
    /// The whole fill ends.
    Stop(Stop),
}

impl Trouble {
    /// Converts an error about a length to its peer form, if `download` comes from a peer.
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
