//! Probes of an aggregator: whether it is up, returns the right bytes, and supports partial reads.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use http::StatusCode;
use tokio::{
    sync::Mutex,
    task::spawn_blocking,
    time::{Instant, timeout_at},
};
use wcdn_walrus::{
    Aggregator, AggregatorError, BlobId, BlobResponse, BodyError, Encoding, InvalidAnswer, blob_id,
};

use crate::{ProbeFailure, TIMEOUT, with_timeout};

/// The largest blob that is read.
pub const MAX_BLOB: u64 = 16 << 20;

/// Bytes requested by a range probe.
const RANGE_PROBE_BYTES: usize = 16;

/// Reads and verifies one blob from any number of aggregators.
#[derive(Debug)]
pub struct BlobProbe {
    encoding: Encoding,
    id: BlobId,
    /// Digest of the first download that matched the blob ID. Comparing digests is far cheaper than computing the
    /// ID for every aggregator. Only the holder of the lock keeps a copy of the blob in memory.
    verified: Mutex<Option<blake3::Hash>>,
}

/// A read whose bytes match the blob ID.
#[derive(Debug, Clone)]
pub struct VerifiedRead {
    /// Length of the blob in bytes.
    pub length: u64,
    /// Time to download the blob.
    pub duration: Duration,
    /// The result of the `/byte-range` route.
    pub byte_range: RangeResult,
    /// The result of a request with a `Range` header.
    pub range_header: RangeResult,
}

/// The result of a request for a part of a blob.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RangeResult {
    /// The response has the requested bytes.
    Correct,
    /// The response has the whole blob, as with a caching proxy.
    Ignored,
    /// The response is an error, or has other bytes.
    Wrong(ProbeFailure),
    /// The request did not complete.
    Incomplete(ProbeFailure),
    /// The blob is too short to tell a range from the whole.
    Untested,
}

/// Length, digest and sample of a download.
struct DownloadSummary {
    total: u64,
    digest: blake3::Hash,
    /// The bytes from the middle of the blob that the range probes must return.
    sample: Vec<u8>,
}

impl BlobProbe {
    /// Creates a probe for the blob `id`.
    pub fn new(encoding: Encoding, id: BlobId) -> Self {
        Self { encoding, id, verified: Mutex::default() }
    }

    /// Reads the blob, verifies it, and requests a part of it in both ways. Takes at most twice [`TIMEOUT`].
    ///
    /// # Errors
    /// [`ProbeFailure`], if the whole blob cannot be read and verified.
    pub async fn read(&self, aggregator: &Aggregator) -> Result<VerifiedRead, ProbeFailure> {
        let started = Instant::now();
        let DownloadSummary { total, digest, sample } =
            with_timeout(download_and_summarize(aggregator, &self.id)).await?;
        let duration = started.elapsed();
        let range = total / 2..=(total / 2 + sample.len() as u64).saturating_sub(1);
        let ranges = async {
            if total < 2 {
                return (RangeResult::Untested, RangeResult::Untested);
            }
            tokio::join!(
                compare_range(aggregator.byte_range(&self.id, range.clone(), total), &sample),
                compare_range(aggregator.blob_range(&self.id, range), &sample),
            )
        };
        let matches = timeout_at(started + 2 * TIMEOUT, self.verify_digest(aggregator, digest));
        let (matches, (byte_range, range_header)) =
            tokio::join!(Box::pin(matches), Box::pin(ranges));
        let too_slow = || ProbeFailure::Failed("too slow to verify within the test".to_owned());
        if !matches.map_err(|_| too_slow())?? {
            return Err(ProbeFailure::Mismatch);
        }
        Ok(VerifiedRead { length: total, duration, byte_range, range_header })
    }

    /// Returns whether `digest` is the blob's. Until one copy is verified, this downloads the blob again.
    async fn verify_digest(
        &self,
        aggregator: &Aggregator,
        digest: blake3::Hash,
    ) -> Result<bool, ProbeFailure> {
        let Self { encoding, id, .. } = *self;
        let mut verified = self.verified.lock().await;
        if verified.is_none() {
            let download = async { collect_body(request_blob(aggregator, &id).await?).await };
            let body = with_timeout(download).await?;
            let check = spawn_blocking(move || {
                let digest = blake3::hash(&body);
                blob_id(encoding, &[body]).is_ok_and(|computed| computed == id).then_some(digest)
            });
            *verified = check.await.ok().flatten();
        }
        Ok(*verified == Some(digest))
    }
}

impl RangeResult {
    /// Returns whether this kind of request works, or `None` if that is unknown.
    pub fn is_supported(&self) -> Option<bool> {
        match self {
            Self::Correct => Some(true),
            Self::Ignored | Self::Wrong(_) => Some(false),
            Self::Incomplete(_) | Self::Untested => None,
        }
    }
}

/// Requests a random ID. A caching proxy can serve a known blob while the aggregator behind it is down.
///
/// # Errors
/// [`ProbeFailure::Failed`], unless the response is 404.
pub async fn missing_blob(aggregator: &Aggregator) -> Result<(), ProbeFailure> {
    let id = BlobId::from_bytes(rand::random());
    match with_timeout(async { Ok(aggregator.presence(&id).await?) }).await? {
        StatusCode::NOT_FOUND => Ok(()),
        status => Err(ProbeFailure::Failed(format!(
            "returns {status} instead of 404 for a blob that does not exist"
        ))),
    }
}

/// Reads a whole response body into memory. The caller limits its length and duration.
///
/// # Errors
/// [`ProbeFailure::Failed`], if the body does not have its declared length.
pub async fn collect_body(mut response: BlobResponse) -> Result<Bytes, ProbeFailure> {
    let mut body = BytesMut::new();
    while let Some(chunk) = response.chunk().await? {
        body.extend_from_slice(&chunk);
    }
    Ok(body.freeze())
}

impl From<AggregatorError> for ProbeFailure {
    fn from(error: AggregatorError) -> Self {
        if error.is_not_found() { Self::NotFound } else { Self::from_error(&error) }
    }
}

impl From<BodyError> for ProbeFailure {
    fn from(error: BodyError) -> Self {
        Self::from_error(&error)
    }
}

async fn request_blob(aggregator: &Aggregator, id: &BlobId) -> Result<BlobResponse, ProbeFailure> {
    let response = aggregator.bypassing_cached_404().blob(id).await?;
    match response.total() {
        total if total > MAX_BLOB => Err(ProbeFailure::TooLarge(total)),
        _ => Ok(response),
    }
}

/// Downloads the blob without keeping it.
async fn download_and_summarize(
    aggregator: &Aggregator,
    id: &BlobId,
) -> Result<DownloadSummary, ProbeFailure> {
    let mut response = request_blob(aggregator, id).await?;
    let total = response.total();
    let mut hasher = blake3::Hasher::new();
    let mut sample = Vec::new();
    let mut before_sample = usize::try_from(total / 2).unwrap_or(usize::MAX);
    while let Some(chunk) = response.chunk().await? {
        hasher.update(&chunk);
        sample.extend(chunk.iter().skip(before_sample).take(RANGE_PROBE_BYTES - sample.len()));
        before_sample = before_sample.saturating_sub(chunk.len());
    }
    Ok(DownloadSummary { total, digest: hasher.finalize(), sample })
}

async fn compare_range(
    request: impl Future<Output = Result<BlobResponse, AggregatorError>>,
    expected: &[u8],
) -> RangeResult {
    let comparison = async {
        let response = match request.await {
            Ok(response) => response,
            Err(AggregatorError::Invalid(InvalidAnswer::IgnoredRange)) => {
                return Ok(RangeResult::Ignored);
            }
            Err(error) if error.is_outage() => return Err(error.into()),
            Err(error) => return Ok(RangeResult::Wrong(error.into())),
        };
        if collect_body(response).await? == expected {
            Ok(RangeResult::Correct)
        } else {
            Ok(RangeResult::Wrong(ProbeFailure::Mismatch))
        }
    };
    with_timeout(comparison).await.unwrap_or_else(RangeResult::Incomplete)
}
