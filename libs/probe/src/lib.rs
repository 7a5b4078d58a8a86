//! Read-only probes of the services that WCDN depends on.
//!
//! `wcdn doctor` runs them from a deployment's edges and control plane, and `wcdn doctor walrus` from the CLI. A probe
//! has its own timeout, costs nothing, and leaves it to the caller to judge the result.

pub mod aggregator;
pub mod full_node;
pub mod publisher;
pub mod storage_node;

use std::{error::Error, time::Duration};

use tokio::time::timeout;
use wcdn_types::with_causes;

/// Timeout of one request. Walrus's own client allows 10 s for a read; an edge must fit two in a row into 20 s.
pub const TIMEOUT: Duration = Duration::from_secs(9);

/// The reason that a probe failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProbeFailure {
    /// The service responds correctly, but does not have the blob.
    #[error("the blob was not found")]
    NotFound,
    /// The bytes do not match the blob ID.
    #[error("the bytes do not match the blob ID")]
    Mismatch,
    /// The blob has this many bytes, which is more than a probe reads.
    #[error("the blob is {0} bytes long, and this check reads at most {max}", max = aggregator::MAX_BLOB)]
    TooLarge(u64),
    /// A connection error, a timeout or an error response.
    #[error("{0}")]
    Failed(String),
}

impl ProbeFailure {
    /// Describes an error with its causes. The length is limited because remote servers choose part of the text.
    pub fn from_error(error: &dyn Error) -> Self {
        let text = with_causes(error);
        // rustls appends a link to its manual.
        let text = text.split(": https://docs.rs/").next().unwrap_or_default();
        Self::Failed(text.chars().take(300).collect())
    }

    /// Describes a request that took longer than `limit`.
    pub fn timed_out(limit: Duration) -> Self {
        Self::Failed(format!("no complete response within {limit:?}"))
    }
}

async fn with_timeout<T>(
    request: impl Future<Output = Result<T, ProbeFailure>>,
) -> Result<T, ProbeFailure> {
    timeout(TIMEOUT, request).await.unwrap_or_else(|_| Err(ProbeFailure::timed_out(TIMEOUT)))
}
