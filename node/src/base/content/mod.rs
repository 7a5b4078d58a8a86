//! Content metadata: media type, `ETag` and source.

pub(crate) mod coding;
pub mod etag;
pub(crate) mod last_modified;
pub mod owner_headers;

use std::{sync::Arc, time::Duration};

use http::HeaderValue;
pub use wcdn_site::media_type;

use self::{media_type::MediaType, owner_headers::OwnerHeaders};

/// Where the bytes of a response came from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Source {
    /// The memory or disk of this node.
    Memory = 0,
    /// The region's Redis.
    Redis = 1,
    /// Another node of the region.
    Peer = 2,
    /// An aggregator.
    Walrus = 3,
    /// The edge itself, for a response that needs no content.
    Edge = 4,
    /// An IPFS gateway.
    Ipfs = 5,
}

impl Source {
    /// All sources, in discriminant order.
    pub const ALL: [Self; 6] =
        [Self::Memory, Self::Redis, Self::Peer, Self::Walrus, Self::Edge, Self::Ipfs];

    /// Returns the name used in response headers and metrics.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Memory => "memory",
            Self::Redis => "redis",
            Self::Peer => "peer",
            Self::Walrus => "walrus",
            Self::Edge => "edge",
            Self::Ipfs => "ipfs",
        }
    }
}

/// The source of a response, as headers, logs and metrics show it.
///
/// The public [`Source`] and the peer protocol count the disk tier as [`Source::Memory`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum ServedFrom {
    Memory,
    Redis,
    Peer,
    Walrus,
    Edge,
    Ipfs,
    Disk,
    ControlPlane,
    /// The cache of another region.
    Region,
}

impl ServedFrom {
    /// All values, in discriminant order.
    pub(crate) const ALL: [Self; 9] = [
        Self::Memory,
        Self::Redis,
        Self::Peer,
        Self::Walrus,
        Self::Edge,
        Self::Ipfs,
        Self::Disk,
        Self::ControlPlane,
        Self::Region,
    ];

    /// Converts the source of a cache fill. Fills start after a memory miss, so a local source is the disk.
    pub(crate) fn of_fill(source: Source) -> Self {
        if source == Source::Memory { Self::Disk } else { source.into() }
    }

    /// Returns the public form.
    pub(crate) const fn source(self) -> Source {
        match self {
            Self::Memory | Self::Disk => Source::Memory,
            Self::Redis => Source::Redis,
            Self::Peer | Self::ControlPlane | Self::Region => Source::Peer,
            Self::Walrus => Source::Walrus,
            Self::Edge => Source::Edge,
            Self::Ipfs => Source::Ipfs,
        }
    }

    /// Returns the name used in response headers and metrics.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Disk => "disk",
            Self::ControlPlane => "control-plane",
            Self::Region => "region",
            other => other.source().as_str(),
        }
    }
}

impl From<Source> for ServedFrom {
    fn from(source: Source) -> Self {
        match source {
            Source::Memory => Self::Memory,
            Source::Redis => Self::Redis,
            Source::Peer => Self::Peer,
            Source::Walrus => Self::Walrus,
            Source::Edge => Self::Edge,
            Source::Ipfs => Self::Ipfs,
        }
    }
}

/// Metadata that the content's owner supplied.
#[derive(Debug, Clone)]
pub struct OwnerMetadata {
    /// The `ETag`, including quotes.
    pub etag: HeaderValue,
    /// The media type; `None` if it was neither declared nor detected.
    pub media: Option<MediaType>,
    /// Other headers that the owner set.
    pub owner_headers: Arc<OwnerHeaders>,
    /// Age of this metadata.
    pub age: Duration,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `OwnerMetadata`")]
pub type Described = OwnerMetadata;

/// Reason that content cannot be served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnavailableReason {
    /// No such blob: 404.
    NotFound,
    /// Blocked for legal reasons: 451.
    Blocked,
}

/// Deprecated. This is a re-export because variants cannot be imported through a type alias.
#[doc(hidden)]
pub use UnavailableReason as Absence;
