//! Finds out whether Walrus has a blob before it is sent to a publisher, whose response does not show that.

use std::time::Duration;

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use tokio::time::timeout;
use wcdn_proto::BlobId;
use wcdn_walrus::{Aggregator, AggregatorError, BlobStatus};

use super::PublishingLeader;
use crate::jobs::RetryForever as _;

/// Time that storage nodes have to respond before aggregators are queried too.
const STORAGE_NODE_HEAD_START: Duration = Duration::from_secs(1);

const AGGREGATOR_TIMEOUT: Duration = Duration::from_secs(3);

/// Number of aggregators queried at once, so that an unresponsive one does not delay uploads.
const AGGREGATORS_PER_BLOB: usize = 2;

impl PublishingLeader {
    /// Records whether someone else has already stored a blob. Call it only while no publisher can have stored the blob for this upload.
    pub(super) async fn record_prior_storage(&self, blob: &BlobId) {
        let shared = &*self.shared;
        let from_nodes = async { shared.committees.blob_status(blob).await.map(is_stored) };
        let from_aggregators =
            async { query_aggregators(shared.publishers.aggregators(), blob).await };
        let was_stored = may_be_stored(Box::pin(from_nodes), Box::pin(from_aggregators)).await;
        let record = || self.store().record_prior_storage(self.fence, blob, was_stored);
        self.store().retry_forever("record who stored a blob", record).await;
    }
}

/// Returns the first conclusive response. Without one it returns true, so that a tenant cannot withdraw someone else's blob.
async fn may_be_stored(
    mut from_nodes: impl Future<Output = Option<bool>> + Unpin,
    mut from_aggregators: impl Future<Output = Option<bool>> + Unpin,
) -> bool {
    let response = match timeout(STORAGE_NODE_HEAD_START, &mut from_nodes).await {
        Ok(Some(was_stored)) => Some(was_stored),
        Ok(None) => from_aggregators.await,
        Err(_) => tokio::select! {
            Some(was_stored) = &mut from_nodes => Some(was_stored),
            Some(was_stored) = &mut from_aggregators => Some(was_stored),
            else => None,
        },
    };
    response.unwrap_or(true)
}

fn is_stored(status: BlobStatus) -> bool {
    match status {
        BlobStatus::Nonexistent => false,
        BlobStatus::Invalid => true,
        BlobStatus::Permanent { is_certified, .. } | BlobStatus::Deletable { is_certified } => {
            is_certified
        }
    }
}

/// Returns whether the first aggregator with a conclusive response has the blob.
async fn query_aggregators(aggregators: Vec<Aggregator>, blob: &BlobId) -> Option<bool> {
    let query = |aggregator: Aggregator| async move {
        // The URL of a byte range keeps a proxy from caching a 404 for the blob's own URL.
        match aggregator.bypassing_cached_404().first_byte(blob).await {
            Ok(()) => Some(true),
            Err(AggregatorError::BlobNotFound) => Some(false),
            Err(_) => None,
        }
    };
    let mut queries: FuturesUnordered<_> =
        aggregators.into_iter().take(AGGREGATORS_PER_BLOB).map(query).collect();
    let first = async {
        while let Some(response) = queries.next().await {
            if response.is_some() {
                return response;
            }
        }
        None
    };
    timeout(AGGREGATOR_TIMEOUT, first).await.ok()?
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, sleep};

    use super::*;

    async fn respond((seconds, response): (u64, Option<bool>)) -> Option<bool> {
        sleep(Duration::from_secs(seconds)).await;
        response
    }

    #[tokio::test(start_paused = true)]
    async fn a_blob_is_new_only_if_storage_nodes_or_an_aggregator_report_that() {
        // Each source has a delay in seconds and a response. The result has the verdict and its delay.
        for (nodes, aggregators, expected) in [
            ((0, Some(false)), (0, Some(true)), (false, 0)),
            ((0, None), (0, Some(false)), (false, 0)),
            ((0, None), (0, Some(true)), (true, 0)),
            ((4, None), (1, Some(false)), (false, 2)),
            ((3, Some(false)), (0, None), (false, 3)),
            ((4, None), (3, None), (true, 4)),
        ] {
            let started = Instant::now();
            let verdict =
                may_be_stored(Box::pin(respond(nodes)), Box::pin(respond(aggregators))).await;
            let result = (verdict, started.elapsed().as_secs());
            assert_eq!(result, expected, "{nodes:?} {aggregators:?}");
        }
    }
}
