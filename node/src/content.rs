//! What is said of bytes: what they are, what tells versions apart, where they came from.

pub mod etag;
pub mod owner_headers;

use std::{sync::Arc, time::Duration};

use http::HeaderValue;
pub use wcdn_site::media_type;

use self::{media_type::MediaType, owner_headers::OwnerHeaders};

/// Where the bytes of a response came from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Source {
    /// The memory of this node.
    Memory = 0,
    /// The region's Redis.
    Redis = 1,
    /// Another node of the region.
    Peer = 2,
    /// An aggregator.
    Walrus = 3,
    /// No bytes were needed: the edge answered by itself.
    Edge = 4,
    /// Gateways of IPFS.
    Ipfs = 5,
}

impl Source {
    /// Every source, in the order of their numbers.
    pub const ALL: [Self; 6] =
        [Self::Memory, Self::Redis, Self::Peer, Self::Walrus, Self::Edge, Self::Ipfs];

    /// The word viewers and metrics see.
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

/// What is said of bytes by whoever stored them.
#[derive(Debug, Clone)]
pub struct Described {
    /// The validator, quoted.
    pub etag: HeaderValue,
    /// What they are; `None` where nobody says and none has been seen.
    pub media: Option<MediaType>,
    /// What else is said.
    pub owner_headers: Arc<OwnerHeaders>,
    /// How old that is.
    pub age: Duration,
}

/// Why there is nothing to serve.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Absence {
    /// No such blob: 404.
    NotFound,
    /// Refused for legal reasons: 451.
    Blocked,
}
