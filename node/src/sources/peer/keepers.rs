//! The edges that store a pinned or warm blob.

use std::{sync::Arc, time::Duration};

use tokio::time::{Instant, timeout};
use wcdn_types::BlobId;

use super::{Peers, client::Peer, metadata::MAX_PEERS};

/// Number of edges in a region that store a pinned or warm blob.
pub(crate) const KEEPERS: usize = 2;

/// Timeout for the headers of a keeper's response, which needs at most a disk read.
pub(crate) const KEEPER_TIMEOUT: Duration = Duration::from_secs(2);

/// Path prefix of the request for a [`CopyStatus`]. The blob ID follows. Older edges return 400.
const STATUS_PREFIX: &str = "/warm-copy/v1/";

/// The state of a warm blob on a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CopyStatus {
    /// The whole blob is on disk, and protected from eviction.
    Kept,
    NotKept,
    Unreachable,
}

/// Returns the blob of a request for a [`CopyStatus`], or `None` for any other path.
pub(crate) fn parse_status_path(path: &str) -> Option<BlobId> {
    path.strip_prefix(STATUS_PREFIX)?.parse().ok()
}

impl Peer {
    /// Queries the state of a warm blob on this peer.
    pub(crate) async fn copy_status(&self, id: &BlobId) -> CopyStatus {
        let path = format!("{STATUS_PREFIX}{id}");
        let response = timeout(KEEPER_TIMEOUT, Box::pin(self.send_get(&path))).await;
        match response {
            Ok(Some(response)) if response.status().is_success() => CopyStatus::Kept,
            Ok(Some(_)) => CopyStatus::NotKept,
            Ok(None) | Err(_) => CopyStatus::Unreachable,
        }
    }
}

impl Peers {
    /// Returns the keepers of a blob, without this edge.
    pub(crate) fn keepers(&self, id: &BlobId) -> Vec<Arc<Peer>> {
        self.first_owners(id, KEEPERS)
    }

    /// Returns the peers that may store a warm blob: its keepers, and then those that were keepers in a smaller ring.
    ///
    /// Ejected peers come last instead of being skipped, because they may have the only copy.
    pub(crate) fn possible_keepers(&self, id: &BlobId) -> Vec<Arc<Peer>> {
        let now = Instant::now();
        let mut peers = self.first_owners(id, MAX_PEERS);
        peers.sort_by_cached_key(|peer| !peer.is_well(now));
        peers
    }

    fn first_owners(&self, id: &BlobId, count: usize) -> Vec<Arc<Peer>> {
        let known = self.shared.known.load();
        self.shared.view.with_ring(|ring| {
            let owners = ring.owners(id).into_iter().take(count);
            owners.filter_map(|owner| known.get(&owner.node)).cloned().collect()
        })
    }
}
