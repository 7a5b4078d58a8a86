//! Requests the lengths of warm quilts that files were linked from. A file's size says little about its quilt, which edges store whole.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::timeout;
use wcdn_proto::BlobId;
use wcdn_store::{Store, StoreError, jobs::FencingToken, now_ms};

use super::presence::ContentPresenceProber;
use crate::jobs::{Next, record_item};

pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(5);

const CONCURRENT_QUILTS: u32 = 8;

/// Timeout for one source, which may have to read the quilt from Walrus.
const SOURCE_TIMEOUT: Duration = Duration::from_secs(30);

/// Records the length of some warm quilts whose size is an estimate.
pub(super) async fn measure_warm_quilts(
    store: &Store,
    sources: &ContentPresenceProber,
    fence: FencingToken,
) -> Result<Next, StoreError> {
    let quilts = store.in_time(store.warm_quilts_to_measure(now_ms(), CONCURRENT_QUILTS)).await?;
    let requests: Vec<_> = quilts.iter().map(|quilt| request_length(sources, *quilt)).collect();
    let lengths = join_all(requests).await;
    let mut has_advanced = false;
    for (quilt, length) in quilts.into_iter().zip(lengths) {
        let record = store.record_warm_quilt_length(fence, &quilt, length, now_ms());
        has_advanced |= record_item(quilt, store.in_time(record).await).is_some();
    }
    Ok(Next::more_if(has_advanced))
}

async fn request_length(sources: &ContentPresenceProber, quilt: BlobId) -> Option<u64> {
    // Aggregators go before an edge that would fetch the quilt, because they read only its metadata.
    for source in sources.endpoints_to_probe().into_iter().rev() {
        let response = timeout(SOURCE_TIMEOUT, Box::pin(source.blob_length(&quilt))).await;
        if let Ok(Ok(length @ 1..)) = response {
            return Some(length);
        }
    }
    None
}
