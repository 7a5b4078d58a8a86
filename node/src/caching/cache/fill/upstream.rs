//! Who gives the bytes of a body: an origin, or another node of the region.

use std::{sync::Arc, time::Duration};

use wcdn_types::BlobId;

use crate::{
    content::Source,
    origin::{
        Origin,
        attempt::{self, AttemptError},
    },
    peer::{
        client::{self, Peer},
        error::PeerError,
    },
};

/// Who gives.
#[derive(Debug, Clone)]
pub(super) enum Upstream {
    Origin(Arc<Origin>),
    Peer(Arc<Peer>),
    /// The gateways of IPFS. What each of them did is noted by block.
    Ipfs,
    /// Several origins and storage nodes. Each is credited or blamed for its own rows.
    Rows,
}

/// A body that is being read.
pub(super) enum Download {
    Origin(attempt::Download),
    Peer(client::Download),
}

/// Why nothing (more) came.
#[derive(Debug)]
pub(super) enum UpstreamError {
    Origin(AttemptError),
    /// Noted already, as far as it befell the head.
    Peer(PeerError),
}

/// A download whose head has come, or who failed to give one and why.
pub(super) type Opened = Result<Download, (Upstream, UpstreamError)>;

impl Upstream {
    /// The bytes are not the blob.
    pub(super) fn lied(&self, id: &BlobId) {
        match self {
            Self::Origin(origin) => origin.lied(id),
            Self::Peer(peer) => peer.lied(id),
            Self::Ipfs | Self::Rows => {}
        }
    }

    /// The bytes and those of others together are not the blob.
    pub(super) fn suspected(&self) {
        match self {
            Self::Origin(origin) => origin.suspected(),
            Self::Peer(peer) => peer.suspected(),
            Self::Ipfs | Self::Rows => {}
        }
    }

    /// All came.
    pub(super) fn served(&self) {
        match self {
            Self::Origin(origin) => origin.served(),
            Self::Peer(peer) => peer.served(),
            Self::Ipfs | Self::Rows => {}
        }
    }

    /// The word for it.
    pub(super) fn source(&self) -> Source {
        match self {
            Self::Origin(_) | Self::Rows => Source::Walrus,
            Self::Peer(_) => Source::Peer,
            Self::Ipfs => Source::Ipfs,
        }
    }

    /// The origin, if it is one.
    pub(super) fn origin(&self) -> Option<&Arc<Origin>> {
        match self {
            Self::Origin(origin) => Some(origin),
            Self::Peer(_) | Self::Ipfs | Self::Rows => None,
        }
    }
}

impl Download {
    /// Who gives it.
    pub(super) fn upstream(&self) -> Upstream {
        match self {
            Self::Origin(download) => Upstream::Origin(Arc::clone(download.origin())),
            Self::Peer(download) => Upstream::Peer(Arc::clone(download.peer())),
        }
    }

    /// Has an origin that stands still given up after so long.
    pub(super) fn hurry(&mut self, idle: Duration) {
        if let Self::Origin(download) = self {
            download.hurry(idle);
        }
    }

    /// Bytes of the whole blob, as whoever gives says.
    pub(super) fn total(&self) -> u64 {
        match self {
            Self::Origin(download) => download.total(),
            Self::Peer(download) => download.found().total,
        }
    }
}

impl From<attempt::Download> for Download {
    fn from(download: attempt::Download) -> Self {
        Self::Origin(download)
    }
}
