//! Finds out whether Walrus has a blob before it is sent to a publisher, whose response does not show that.

use std::time::Duration;

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use tokio::time::timeout;
use wcdn_proto::BlobId;
use wcdn_walrus::{Aggregator, AggregatorError, BlobStatus};

use super::PublishingLeader;
use crate::jobs::RetryForever as _;

const AGGREGATOR_TIMEOUT: Duration = Duration::from_secs(3);

/// Number of aggregators queried at once, so that an unresponsive one does not delay uploads.
const AGGREGATORS_PER_BLOB: usize = 2;

impl PublishingLeader {
    /// Records whether someone else has already stored a blob. Call it only while no publisher can have stored the blob for this upload.
    pub(super) async fn record_prior_storage(&self, blob: &BlobId) {
        let shared = &*self.shared;
        let response = match Box::pin(shared.committees.blob_status(blob)).await {
            Some(status) => Some(is_stored(status)),
            None => Box::pin(query_aggregators(shared.publishers.aggregators(), blob)).await,
        };
        // Without a response the blob counts as someone else's, which a tenant cannot withdraw.
        let was_stored = response.unwrap_or(true);
        let record = || self.store().record_prior_storage(self.fence, blob, was_stored);
        self.store().retry_forever("record who stored a blob", record).await;
    }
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
