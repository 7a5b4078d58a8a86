//! Requests the lengths of warm quilts that files were linked from. A file's size says little about its quilt, which edges store whole.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{sleep, timeout};
use wcdn_proto::BlobId;
use wcdn_store::{Store, jobs::FencingToken, now_ms};

use super::presence::ContentPresenceProber;

const POLL_INTERVAL: Duration = Duration::from_secs(5);

const CONCURRENT_QUILTS: u32 = 8;

/// Timeout for one source, which may have to read the quilt from Walrus.
const SOURCE_TIMEOUT: Duration = Duration::from_secs(30);

/// Records the length of each warm quilt whose size is an estimate, until the future is dropped.
pub(super) async fn measure_warm_quilts(
    store: &Store,
    sources: &ContentPresenceProber,
    fence: FencingToken,
) {
    loop {
        let list = || store.warm_quilts_to_measure(now_ms(), CONCURRENT_QUILTS);
        let quilts = store.retry_forever("list quilts of unknown length", list).await;
        if quilts.is_empty() {
            sleep(POLL_INTERVAL).await;
            continue;
        }
        let requests: Vec<_> = quilts.iter().map(|quilt| request_length(sources, *quilt)).collect();
        let lengths = join_all(requests).await;
        for (quilt, length) in quilts.into_iter().zip(lengths) {
            let record = || store.record_warm_quilt_length(fence, &quilt, length, now_ms());
            store.retry_forever("record quilt length", record).await;
        }
    }
}

async fn request_length(sources: &ContentPresenceProber, quilt: BlobId) -> Option<u64> {
    for source in sources.endpoints_to_probe() {
        let response = timeout(SOURCE_TIMEOUT, Box::pin(source.blob_length(&quilt))).await;
        if let Ok(Ok(length @ 1..)) = response {
            return Some(length);
        }
    }
    None
}
