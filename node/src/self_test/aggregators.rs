//! Probes each aggregator: whether it is up, returns the right bytes, and supports partial reads.

use bytes::{Bytes, BytesMut};
use futures_util::future::join_all;
use http::StatusCode;
use tokio::{
    sync::{Mutex, Semaphore, SemaphorePermit},
    task::spawn_blocking,
    time::{Instant, timeout},
};
use wcdn_proto::{
    BlobId,
    pb::edge::v1::{AggregatorProbe, ReadResult},
};
use wcdn_walrus::{Aggregator, AggregatorError, BlobResponse, Encoding, blob_id};

use super::{MAX_PROBES, TIMEOUT, describe, timed_out};
use crate::origin::Pool;

/// The largest blob that is read.
const MAX_BLOB: u32 = 16 << 20;

/// Bytes that all downloads of one self-test hold together. They do not count against `cache.memory`.
const MAX_MEMORY: usize = 32 << 20;

/// Bytes requested by a range probe.
const RANGE_LENGTH: usize = 16;

/// State that the probes of one self-test share.
struct Run {
    encoding: Encoding,
    memory: Semaphore,
    /// Digest of the first download that matched the blob ID. Comparing digests is far cheaper than
    /// computing the ID for every aggregator.
    verified: Mutex<Option<blake3::Hash>>,
}

/// Why a probe did not succeed.
struct Failure(ReadResult, String);

impl From<AggregatorError> for Failure {
    fn from(error: AggregatorError) -> Self {
        match error.is_not_found() {
            true => Self(ReadResult::NotFound, String::new()),
            false => Self(ReadResult::Failed, describe(&error)),
        }
    }
}

/// Probes the aggregators of the pool concurrently, including the ejected ones.
pub(super) async fn probe_all(
    pool: &Pool,
    encoding: Encoding,
    blob: Option<BlobId>,
) -> Vec<AggregatorProbe> {
    let run = &Run { encoding, memory: Semaphore::new(MAX_MEMORY), verified: Mutex::default() };
    let reports = pool.reports();
    let mut origins = pool.ranked(&BlobId::from_bytes([0; 32]), None);
    origins.truncate(MAX_PROBES);
    origins.sort_by(|a, b| a.name().cmp(b.name()));
    let probes = origins.iter().map(|origin| {
        let ejected = reports.iter().any(|it| it.name == *origin.name() && it.is_banned);
        async move {
            let probe = run.probe(origin.aggregator(), blob).await.unwrap_or_else(
                |Failure(result, error)| AggregatorProbe {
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

impl Run {
    async fn probe(
        &self,
        aggregator: &Aggregator,
        blob: Option<BlobId>,
    ) -> Result<AggregatorProbe, Failure> {
        let (is_up, read) = tokio::join!(with_timeout(check_backend(aggregator)), async {
            match blob {
                Some(id) => self.read(aggregator, id).await,
                None => Ok(AggregatorProbe {
                    result: ReadResult::Reachable.into(),
                    ..Default::default()
                }),
            }
        });
        match read {
            Err(Failure(ReadResult::Mismatch, _)) => read,
            _ => is_up.and(read),
        }
    }

    async fn read(&self, aggregator: &Aggregator, id: BlobId) -> Result<AggregatorProbe, Failure> {
        let started = Instant::now();
        let (body, memory) = with_timeout(self.download(aggregator, &id)).await?;
        let duration_ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
        if !self.matches(id, &body).await {
            return Err(Failure(ReadResult::Mismatch, String::new()));
        }
        let (total, start) = (body.len() as u64, body.len() / 2);
        let expected: Vec<u8> = body.iter().skip(start).take(RANGE_LENGTH).copied().collect();
        drop((body, memory));
        let result = ReadResult::Verified.into();
        let mut probe = AggregatorProbe { result, duration_ms, ..AggregatorProbe::default() };
        // In a blob of one byte, a range cannot be told from the whole.
        if start > 0 {
            let range = start as u64..=(start + expected.len() - 1) as u64;
            (probe.byte_range, probe.range_header) = tokio::join!(
                returns(aggregator.byte_range(&id, range.clone(), total), &expected),
                returns(aggregator.blob_range(&id, range), &expected),
            );
        }
        Ok(probe)
    }

    async fn download(
        &self,
        aggregator: &Aggregator,
        id: &BlobId,
    ) -> Result<(Bytes, SemaphorePermit<'_>), Failure> {
        let response = aggregator.bypassing_cached_404().blob(id).await?;
        let total = response.total();
        let Some(length) = u32::try_from(total).ok().filter(|length| *length <= MAX_BLOB) else {
            let error = format!("it has {total} bytes, and this check reads at most {MAX_BLOB}");
            return Err(Failure(ReadResult::TooLarge, error));
        };
        let memory = self.memory.acquire_many(length).await.expect("the semaphore is never closed");
        Ok((collect(response).await?, memory))
    }

    async fn matches(&self, id: BlobId, body: &Bytes) -> bool {
        // The lock also keeps the self-test to one CPU.
        let mut verified = self.verified.lock().await;
        let (encoding, body, known) = (self.encoding, body.clone(), *verified);
        let digest = spawn_blocking(move || {
            let digest = blake3::hash(&body);
            let is_blob = || blob_id(encoding, &[body]).is_ok_and(|computed| computed == id);
            known.map_or_else(is_blob, |known| known == digest).then_some(digest)
        });
        let digest = digest.await.ok().flatten();
        *verified = digest.or(known);
        digest.is_some()
    }
}

/// Requests a random ID. A caching proxy can serve the known blob while the aggregator behind it is down.
async fn check_backend(aggregator: &Aggregator) -> Result<(), Failure> {
    match aggregator.presence(&BlobId::from_bytes(rand::random())).await? {
        StatusCode::NOT_FOUND => Ok(()),
        status => {
            let error = format!("returns {status} instead of 404 for a blob that does not exist");
            Err(Failure(ReadResult::Failed, error))
        }
    }
}

/// Returns whether a range request yields `expected`, or `None` if the request did not complete.
async fn returns(
    request: impl Future<Output = Result<BlobResponse, AggregatorError>>,
    expected: &[u8],
) -> Option<bool> {
    let comparison = async {
        match request.await {
            Ok(response) => Some(collect(response).await.ok()? == expected),
            Err(error) if error.is_outage() => None,
            Err(_) => Some(false),
        }
    };
    timeout(TIMEOUT, comparison).await.ok().flatten()
}

async fn collect(mut response: BlobResponse) -> Result<Bytes, Failure> {
    let mut body = BytesMut::new();
    let broken = |error| Failure(ReadResult::Failed, describe(&error));
    while let Some(chunk) = response.chunk().await.map_err(broken)? {
        body.extend_from_slice(&chunk);
    }
    Ok(body.freeze())
}

async fn with_timeout<T>(request: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    timeout(TIMEOUT, request)
        .await
        .unwrap_or_else(|_| Err(Failure(ReadResult::Failed, timed_out())))
}
