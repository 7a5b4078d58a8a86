//! The status of a blob and the current epoch, as a majority of storage nodes reports them.

use std::time::Duration;

use futures_util::{Stream, StreamExt as _, future::join_all, stream::FuturesUnordered};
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
    /// Each client has its own connection pool, so they are kept between lookups. The number is the node's shards.
    nodes: Mutex<Vec<(StorageNode, usize)>>,
}

impl BlobStatusClient {
    pub(super) fn new(allow_private: bool) -> Self {
        // Operators of storage nodes choose their addresses.
        let options = HttpOptions { public_only: !allow_private, ..HttpOptions::default() };
        Self { http: HttpClient::new(options), nodes: Mutex::default() }
    }

    pub(super) fn set_members(&self, members: &[Member]) {
        let node =
            |member: &Member| (StorageNode::for_member(&self.http, member), member.shards.len());
        *self.nodes.lock() = members.iter().map(node).collect();
    }

    /// Queries every node, because the result can mark files as expired, and a sample could be mostly dishonest.
    pub(super) async fn epoch(&self) -> Option<u32> {
        let nodes = self.nodes.lock().clone();
        let query = |(node, shards): (StorageNode, usize)| async move {
            let epoch = timeout(LOOKUP_TIMEOUT, node.epoch()).await;
            (epoch.ok().and_then(Result::ok), shards)
        };
        majority_epoch(join_all(nodes.into_iter().map(query)).await)
    }

    fn sample_nodes(&self) -> Vec<StorageNode> {
        let nodes = self.nodes.lock();
        nodes
            .sample(&mut rand::rng(), NODES_QUERIED_PER_BLOB)
            .map(|(node, _)| node.clone())
            .collect()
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

    /// Checks whether storage nodes with more than half of the shards report that a blob is not stored.
    ///
    /// It queries every node, because most of the sample of [`Self::blob_status`] can be dishonest or behind the chain.
    pub(crate) async fn confirm_blob_is_gone(&self, blob: &BlobId) -> bool {
        let nodes = self.shared.status_client.nodes.lock().clone();
        let total: usize = nodes.iter().map(|(_, shards)| shards).sum();
        let vote = |(node, shards): (StorageNode, usize)| async move {
            match node.status(blob).await {
                Ok(BlobStatus::Nonexistent | BlobStatus::Invalid) => shards,
                _ => 0,
            }
        };
        let votes: FuturesUnordered<_> = nodes.into_iter().map(vote).collect();
        timeout(LOOKUP_TIMEOUT, has_shard_majority(votes, total)).await.unwrap_or(false)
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

/// Returns true as soon as the votes, each a number of shards, exceed half of `total`.
async fn has_shard_majority(mut votes: impl Stream<Item = usize> + Unpin, total: usize) -> bool {
    let mut agreeing = 0;
    while let Some(shards) = votes.next().await {
        agreeing += shards;
        if agreeing > total / 2 {
            return true;
        }
    }
    false
}

/// Returns the highest epoch that nodes with more than half of the shards have reached. Each report has its node's shards.
fn majority_epoch(mut reports: Vec<(Option<u32>, usize)>) -> Option<u32> {
    let total: usize = reports.iter().map(|(_, shards)| shards).sum();
    reports.sort_unstable();
    let mut reached = 0;
    for (epoch, shards) in reports.into_iter().rev() {
        reached += shards;
        if reached > total / 2 {
            return epoch;
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use futures_util::stream;

    use super::*;

    #[test]
    fn only_a_majority_of_shards_decides_the_epoch() {
        let liars = [(Some(999), 1); 4];
        assert_eq!(majority_epoch([&liars[..], &[(Some(40), 5), (None, 1)]].concat()), Some(40));
        assert_eq!(majority_epoch([&liars[..], &[(None, 6)]].concat()), None);
        assert_eq!(majority_epoch(Vec::new()), None);
    }

    #[tokio::test]
    async fn many_small_nodes_cannot_confirm_that_a_blob_is_gone() {
        assert!(!has_shard_majority(stream::iter([1, 1, 1, 1, 1, 0]), 10).await);
        assert!(!has_shard_majority(stream::iter([0]), 0).await);
        assert!(has_shard_majority(stream::iter([1, 5]).chain(stream::pending()), 10).await);
    }

    #[tokio::test]
    async fn a_minority_of_nodes_cannot_decide_the_status() {
        let until = |end_epoch| Some(BlobStatus::Permanent { end_epoch, is_certified: true });
        let responses = [until(90), until(40), None, until(40), until(40)];
        assert_eq!(majority_status(stream::iter(responses), 5).await, until(40));
        let responses = [until(90), until(90), None, None, until(40)];
        assert_eq!(majority_status(stream::iter(responses), 5).await, None);
    }
}
