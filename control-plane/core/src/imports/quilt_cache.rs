//! Shares a lookup between the files of one quilt, which a list imports one after another.

use std::{sync::Arc, time::Duration};

use moka::sync::Cache;
use tokio::sync::OnceCell;
use wcdn_proto::BlobId;

/// One recent value for each quilt.
pub(super) struct QuiltCache<T>(Cache<BlobId, Arc<OnceCell<Option<T>>>>);

/// Long enough for the requests that import the largest quilt.
const LIFETIME: Duration = Duration::from_secs(60);

const MAX_QUILTS: u64 = 10_000;

impl<T: Copy + Send + Sync + 'static> QuiltCache<T> {
    pub(super) fn new() -> Self {
        Self(Cache::builder().max_capacity(MAX_QUILTS).time_to_live(LIFETIME).build())
    }

    /// Returns the quilt's value, and runs `fetch` if there is none. Concurrent callers share a failure, but later ones try again.
    pub(super) async fn get(
        &self,
        quilt: BlobId,
        fetch: impl Future<Output = Option<T>>,
    ) -> Option<T> {
        let entry = self.0.get_with(quilt, Arc::default);
        let value = *entry.get_or_init(|| fetch).await;
        if value.is_none() {
            self.0.invalidate(&quilt);
        }
        value
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    #[tokio::test]
    async fn a_value_is_fetched_once_and_a_failure_again() {
        let cache = QuiltCache::new();
        let quilt = BlobId::from_bytes([1; 32]);
        for (fetched, expected) in [(None, None), (Some(1), Some(1)), (Some(2), Some(1))] {
            assert_eq!(cache.get(quilt, ready(fetched)).await, expected);
        }
    }
}
