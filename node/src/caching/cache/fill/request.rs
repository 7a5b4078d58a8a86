//! Parameters of a cache fill: the content, its source and the requester.

use std::{ops::Range, sync::Arc};

use wcdn_types::Position;

use crate::{entry::Key, ipfs, peer::wire::Priority};

/// A request to fill one cache entry.
#[derive(Debug, Clone)]
pub(super) struct FillRequest {
    pub(super) key: Key,
    /// Length of the blob in bytes, if known.
    pub(super) total: Option<u64>,
    /// Minimum event log position. Bytes fetched before it are stale.
    pub(super) min_position: Position,
    /// Whether the request comes from a peer.
    pub(super) is_from_peer: bool,
    /// Whether an earlier fill was overtaken. A retry is charged up front, even if the content seems to be on disk.
    pub(super) is_retry: bool,
    pub(super) source: FillSource,
    /// The bytes of the body that the requester is waiting for; `None` for read-ahead.
    pub(super) read: Option<Range<u64>>,
    /// Whether the viewer is likely to request another range after this one, even if it disconnects first.
    pub(super) is_range_request: bool,
    /// How much of the body the requester waits for.
    pub(super) want: Want,
    pub(super) priority: Priority,
}

/// How much of a fill is waited for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Want {
    /// Enough to begin a response.
    Beginning,
    /// All of it.
    Whole,
}

/// Network from which a fill fetches its bytes.
#[derive(Debug, Clone)]
pub(crate) enum FillSource {
    /// Walrus, through peers or aggregators.
    Walrus,
    /// IPFS, with each block verified against its CID.
    Ipfs(Arc<ipfs::IpfsBody>),
    /// An IPFS copy of a blob that no aggregator can serve, verified against the blob ID.
    Copy(Arc<ipfs::IpfsBody>),
}

impl FillRequest {
    /// Creates a request on behalf of a viewer of this node.
    pub(super) fn for_viewer(key: Key, total: Option<u64>, source: &FillSource) -> Self {
        Self {
            key,
            total,
            min_position: Position::ORIGIN,
            is_from_peer: false,
            is_retry: false,
            source: source.clone(),
            read: None,
            is_range_request: false,
            want: Want::Beginning,
            priority: Priority::Viewer,
        }
    }
}
