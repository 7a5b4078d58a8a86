//! Probes each aggregator: whether it is up, returns the right bytes, and supports partial reads.

use bytes::{Bytes, BytesMut};
use futures_util::future::join_all;
use http::StatusCode;
use tokio::{
    sync::Mutex,
    task::spawn_blocking,
    time::{Instant, timeout, timeout_at},
};
use wcdn_types::{
    BlobId,
    pb::edge::v1::{AggregatorProbe, ReadResult},
};
use wcdn_walrus::{Aggregator, AggregatorError, BlobResponse, BodyError, Encoding, blob_id};

use super::{MAX_PROBE_TARGETS, TIMEOUT, format_error, timeout_message};
use crate::origin::Pool;

/// The largest blob that is read.
const MAX_BLOB: u64 = 16 << 20;

/// Bytes requested by a range probe.
const RANGE_PROBE_BYTES: usize = 16;

/// State that the probes of one self-test share.
struct ProbeContext {
    encoding: Encoding,
    /// Digest of the first download that matched the blob ID. Comparing digests is far cheaper than computing the
    /// ID for every aggregator. Only the holder of the lock keeps a copy of the blob in memory.
    verified: Mutex<Option<blake3::Hash>>,
}

/// Length, digest and sample of a download.
struct DownloadSummary {
    total: u64,
    digest: blake3::Hash,
    /// The bytes from the middle of the blob that the range probes must return.
    sample: Vec<u8>,
}

/// The result and error message of a failed probe.
struct ProbeFailure(ReadResult, String);

impl From<AggregatorError> for ProbeFailure {
    fn from(error: AggregatorError) -> Self {
        match error.is_not_found() {
            true => Self(ReadResult::NotFound, String::new()),
            false => Self(ReadResult::Failed, format_error(&error)),
        }
    }
}

impl From<BodyError> for ProbeFailure {
    fn from(error: BodyError) -> Self {
        Self(ReadResult::Failed, format_error(&error))
    }
}

/// Probes the aggregators of the pool concurrently, including the ejected ones.
pub(super) async fn probe_all(
    pool: &Pool,
    encoding: Encoding,
    blob: Option<BlobId>,
) -> Vec<AggregatorProbe> {
    let run = &ProbeContext { encoding, verified: Mutex::default() };
    let reports = pool.reports();
    let mut origins = pool.ranked(&BlobId::from_bytes([0; 32]), None);
    origins.truncate(MAX_PROBE_TARGETS);
    origins.sort_by(|a, b| a.name().cmp(b.name()));
    let probes = origins.iter().map(|origin| {
        let ejected = reports.iter().any(|it| it.name == *origin.name() && it.is_banned);
        async move {
            let probe = Box::pin(run.probe(origin.aggregator(), blob)).await.unwrap_or_else(
                |ProbeFailure(result, error)| AggregatorProbe {
                    result: result.into(),
                    error,
                    ..AggregatorProbe::default()
                },
            );
            AggregatorProbe { name: origin.name().to_string(), ejected, ..probe }
        }
    });
    join_all(probes).await
}

impl ProbeContext {
    async fn probe(
        &self,
        aggregator: &Aggregator,
        blob: Option<BlobId>,
    ) -> Result<AggregatorProbe, ProbeFailure> {
        let (is_up, read) = tokio::join!(with_timeout(probe_behind_cache(aggregator)), async {
            match blob {
                Some(id) => Box::pin(self.probe_blob_read(aggregator, id)).await,
                None => Ok(AggregatorProbe {
                    result: ReadResult::Reachable.into(),
                    ..Default::default()
                }),
            }
        });
        match read {
            Err(ProbeFailure(ReadResult::Mismatch, _)) => read,
            _ => is_up.and(read),
        }
    }

    async fn probe_blob_read(
        &self,
        aggregator: &Aggregator,
        id: BlobId,
    ) -> Result<AggregatorProbe, ProbeFailure> {
        let started = Instant::now();
        let DownloadSummary { total, digest, sample } =
            with_timeout(download_and_summarize(aggregator, &id)).await?;
        let duration_ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
        let range = total / 2..=(total / 2 + sample.len() as u64).saturating_sub(1);
        let ranges = async {
            // In a blob of one byte, a range cannot be told from the whole.
            if total < 2 {
                return (None, None);
            }
            tokio::join!(
                range_matches(aggregator.byte_range(&id, range.clone(), total), &sample),
                range_matches(aggregator.blob_range(&id, range), &sample),
            )
        };
        let matches = timeout_at(started + 2 * TIMEOUT, self.verify_digest(aggregator, id, digest));
        let (matches, (byte_range, range_header)) = tokio::join!(matches, ranges);
        let too_slow =
            || ProbeFailure(ReadResult::Failed, "too slow to verify within the test".to_owned());
        if !matches.map_err(|_| too_slow())?? {
            return Err(ProbeFailure(ReadResult::Mismatch, String::new()));
        }
        let result = ReadResult::Verified.into();
        Ok(AggregatorProbe {
            result,
            duration_ms,
            byte_range,
            range_header,
            ..AggregatorProbe::default()
        })
    }

    /// Returns whether `digest` is the blob's. Until one copy is verified, this downloads the blob again.
    async fn verify_digest(
        &self,
        aggregator: &Aggregator,
        id: BlobId,
        digest: blake3::Hash,
    ) -> Result<bool, ProbeFailure> {
        let mut verified = self.verified.lock().await;
        if verified.is_none() {
            let body =
                with_timeout(async { collect_body(request_blob(aggregator, &id).await?).await })
                    .await?;
            let encoding = self.encoding;
            let check = spawn_blocking(move || {
                let digest = blake3::hash(&body);
                blob_id(encoding, &[body]).is_ok_and(|computed| computed == id).then_some(digest)
            });
            *verified = check.await.ok().flatten();
        }
        Ok(*verified == Some(digest))
    }
}

async fn request_blob(aggregator: &Aggregator, id: &BlobId) -> Result<BlobResponse, ProbeFailure> {
    let response = aggregator.bypassing_cached_404().blob(id).await?;
    match response.total() {
        total if total > MAX_BLOB => {
            let error =
                format!("the blob is {total} bytes long, and this check reads at most {MAX_BLOB}");
            Err(ProbeFailure(ReadResult::TooLarge, error))
        }
        _ => Ok(response),
    }
}

/// Downloads the blob without keeping it.
async fn download_and_summarize(
    aggregator: &Aggregator,
    id: &BlobId,
) -> Result<DownloadSummary, ProbeFailure> {
    let mut response = request_blob(aggregator, id).await?;
    let (total, mut hasher, mut sample) = (response.total(), blake3::Hasher::new(), Vec::new());
    let mut before_sample = usize::try_from(total / 2).unwrap_or(usize::MAX);
    while let Some(chunk) = response.chunk().await? {
        hasher.update(&chunk);
        sample.extend(chunk.iter().skip(before_sample).take(RANGE_PROBE_BYTES - sample.len()));
        before_sample = before_sample.saturating_sub(chunk.len());
    }
    Ok(DownloadSummary { total, digest: hasher.finalize(), sample })
}

/// Requests a random ID. A caching proxy can serve the known blob while the aggregator behind it is down.
async fn probe_behind_cache(aggregator: &Aggregator) -> Result<(), ProbeFailure> {
    match aggregator.presence(&BlobId::from_bytes(rand::random())).await? {
        StatusCode::NOT_FOUND => Ok(()),
        status => {
            let error = format!("returns {status} instead of 404 for a blob that does not exist");
            Err(ProbeFailure(ReadResult::Failed, error))
        }
    }
}

/// Returns whether a range request yields `expected`, or `None` if the request did not complete.
async fn range_matches(
    request: impl Future<Output = Result<BlobResponse, AggregatorError>>,
    expected: &[u8],
) -> Option<bool> {
    let comparison = async {
        match request.await {
            Ok(response) => Some(collect_body(response).await.ok()? == expected),
            Err(error) if error.is_outage() => None,
            Err(_) => Some(false),
        }
    };
    timeout(TIMEOUT, comparison).await.ok().flatten()
}

async fn collect_body(mut response: BlobResponse) -> Result<Bytes, ProbeFailure> {
    let mut body = BytesMut::new();
    while let Some(chunk) = response.chunk().await? {
        body.extend_from_slice(&chunk);
    }
    Ok(body.freeze())
}

async fn with_timeout<T>(
    request: impl Future<Output = Result<T, ProbeFailure>>,
) -> Result<T, ProbeFailure> {
    timeout(TIMEOUT, request)
        .await
        .unwrap_or_else(|_| Err(ProbeFailure(ReadResult::Failed, timeout_message())))
}
