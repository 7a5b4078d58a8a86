//! The status of a blob on the chain, as a majority of sampled storage nodes reports it.

use std::time::Duration;

use futures_util::{Stream, StreamExt as _, stream::FuturesUnordered};
use parking_lot::Mutex;
use rand::seq::IndexedRandom as _;
use tokio::time::timeout;
use wcdn_proto::BlobId;
use wcdn_walrus::{BlobStatus, HttpClient, HttpOptions, Member, StorageNode};

use super::CommitteeTracker;

/// Storage nodes queried for one blob. A status carries no proof, so more than half of them must agree.
const NODES_QUERIED_PER_BLOB: usize = 9;

/// Timeout of one lookup, including connection setup.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(4);

/// The storage nodes of the committee that was read last.
#[derive(Debug)]
pub(super) struct BlobStatusClient {
    http: HttpClient,
    /// Each client has its own connection pool, so they are kept between lookups.
    nodes: Mutex<Vec<StorageNode>>,
}

impl BlobStatusClient {
    pub(super) fn new(allow_private: bool) -> Self {
        // Operators of storage nodes choose their addresses.
        let options = HttpOptions { public_only: !allow_private, ..HttpOptions::default() };
        Self { http: HttpClient::new(options), nodes: Mutex::default() }
    }

    pub(super) fn set_members(&self, members: &[Member]) {
        *self.nodes.lock() =
            members.iter().map(|member| StorageNode::for_member(&self.http, member)).collect();
    }

    fn sample_nodes(&self) -> Vec<StorageNode> {
        self.nodes.lock().sample(&mut rand::rng(), NODES_QUERIED_PER_BLOB).cloned().collect()
    }
}

impl CommitteeTracker {
    /// Checks whether a source of storage nodes is configured.
    pub(crate) fn has_storage_nodes(&self) -> bool {
        self.shared.has_source
    }

    /// Queries storage nodes for the status of a blob. Returns `None` if there are none, or no majority agrees before the timeout.
    pub(crate) async fn blob_status(&self, blob: &BlobId) -> Option<BlobStatus> {
        let query = |node: StorageNode| async move { node.status(blob).await.ok() };
        let queries: FuturesUnordered<_> =
            self.shared.status_client.sample_nodes().into_iter().map(query).collect();
        let count = queries.len();
        timeout(LOOKUP_TIMEOUT, majority_status(queries, count)).await.ok()?
    }

    /// Returns the epoch until which a blob is certain to be stored. A deletable blob has none.
    pub(crate) fn guaranteed_end_epoch(&self, status: BlobStatus) -> Option<u32> {
        let BlobStatus::Permanent { end_epoch, is_certified: true } = status else { return None };
        (end_epoch > self.epoch().unwrap_or(0)).then_some(end_epoch)
    }
}

/// Returns the first status that more than half of `count` responses have.
async fn majority_status(
    mut responses: impl Stream<Item = Option<BlobStatus>> + Unpin,
    count: usize,
) -> Option<BlobStatus> {
    let mut seen = Vec::with_capacity(count);
    while let Some(response) = responses.next().await {
        seen.push(response);
        if seen.iter().filter(|other| **other == response).count() > count / 2 {
            return response;
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use futures_util::stream;

    use super::*;

    #[tokio::test]
    async fn a_minority_of_nodes_cannot_decide_the_status() {
        let until = |end_epoch| Some(BlobStatus::Permanent { end_epoch, is_certified: true });
        let responses = [until(90), until(40), None, until(40), until(40)];
        assert_eq!(majority_status(stream::iter(responses), 5).await, until(40));
        let responses = [until(90), until(90), None, None, until(40)];
        assert_eq!(majority_status(stream::iter(responses), 5).await, None);
    }
}
