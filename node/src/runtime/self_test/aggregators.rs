//! Probes each aggregator of the pool, and converts the results for the control plane.

use futures_util::future::join_all;
use wcdn_probe::{
    ProbeFailure,
    aggregator::{self, BlobProbe, VerifiedRead},
};
use wcdn_types::{
    BlobId,
    pb::edge::v1::{AggregatorProbe, ReadResult},
};
use wcdn_walrus::{Aggregator, Encoding};

use super::MAX_PROBE_TARGETS;
use crate::origin::Pool;

/// Probes the aggregators of the pool concurrently, including the ejected ones.
pub(super) async fn probe_all(
    pool: &Pool,
    encoding: Encoding,
    blob: Option<BlobId>,
) -> Vec<AggregatorProbe> {
    let blob = blob.map(|id| BlobProbe::new(encoding, id));
    let blob = blob.as_ref();
    let reports = pool.reports();
    let mut origins = pool.ranked(&BlobId::from_bytes([0; 32]), None);
    origins.truncate(MAX_PROBE_TARGETS);
    origins.sort_by(|a, b| a.name().cmp(b.name()));
    let probes = origins.iter().map(|origin| {
        let ejected = reports.iter().any(|it| it.name == *origin.name() && it.is_banned);
        async move {
            let result = to_message(Box::pin(probe(origin.aggregator(), blob)).await);
            AggregatorProbe { name: origin.name().to_string(), ejected, ..result }
        }
    });
    join_all(probes).await
}

/// Checks that the aggregator is up, and reads the blob if there is one.
async fn probe(
    aggregator: &Aggregator,
    blob: Option<&BlobProbe>,
) -> Result<Option<VerifiedRead>, ProbeFailure> {
    let read = async {
        match blob {
            Some(blob) => Box::pin(blob.read(aggregator)).await.map(Some),
            None => Ok(None),
        }
    };
    let (is_up, read) = tokio::join!(aggregator::missing_blob(aggregator), read);
    match read {
        Err(ProbeFailure::Mismatch) => read,
        _ => is_up.and(read),
    }
}

fn to_message(probed: Result<Option<VerifiedRead>, ProbeFailure>) -> AggregatorProbe {
    let message = |result: ReadResult, error: String| AggregatorProbe {
        result: result.into(),
        error,
        ..AggregatorProbe::default()
    };
    match probed {
        Ok(Some(read)) => AggregatorProbe {
            duration_ms: u64::try_from(read.duration.as_millis()).unwrap_or(u64::MAX),
            byte_range: read.byte_range.is_supported(),
            range_header: read.range_header.is_supported(),
            ..message(ReadResult::Verified, String::new())
        },
        Ok(None) => message(ReadResult::Reachable, String::new()),
        Err(ProbeFailure::NotFound) => message(ReadResult::NotFound, String::new()),
        Err(ProbeFailure::Mismatch) => message(ReadResult::Mismatch, String::new()),
        Err(error @ ProbeFailure::TooLarge(_)) => message(ReadResult::TooLarge, error.to_string()),
        Err(ProbeFailure::Failed(error)) => message(ReadResult::Failed, error),
    }
}
