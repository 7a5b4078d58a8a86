//! Fallback between Walrus and IPFS. A control plane maps content on one network to its copy on the other.
//!
//! The copy is tried for a few seconds when the first network fails or is slow. A copy never falls back to the first
//! network.

use std::{sync::Arc, time::Duration};

use tokio::time::timeout;
use wcdn_ipfs::Cid;
use wcdn_types::{BlobId, ContentId};

use super::{
    blob,
    source::{Content, ReadRequest},
};
use crate::{
    cache::fill::FillSource,
    edge::{
        authorize,
        context::Edge,
        error::{Code, ServeError},
    },
};

/// Timeout for fetching a copy.
const REPLICA_FETCH_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns whether the error is an upstream failure that the other network might avoid.
fn is_upstream_failure(error: &ServeError) -> bool {
    matches!(error.code(), Code::OriginsBusy | Code::OriginsTimedOut | Code::OriginsFailed)
}

/// Returns whether to try Walrus after this gateway error. Blocked or rate-limited requests are not retried.
pub(in crate::edge) fn may_be_on_walrus(error: &ServeError) -> bool {
    error.code() == Code::BlobNotFound || is_upstream_failure(error)
}

/// Fetches a blob from IPFS after aggregators failed, and verifies it against its blob ID as usual. A "not found" from
/// aggregators is final.
///
/// # Errors
/// `error`, if no copy is available.
pub(in crate::edge) async fn blob_from_ipfs(
    read: &ReadRequest<'_>,
    id: BlobId,
    error: ServeError,
) -> Result<Content, ServeError> {
    let edge = read.edge;
    if !is_upstream_failure(&error) || !edge.ipfs.has_gateways() {
        return Err(error);
    }
    // Larger blobs are read in slices, which could not be verified.
    let mapping = edge.ipfs.copy_resolver().find_ipfs_copy(&id).await;
    let Some(mapping) = mapping.filter(|mapping| mapping.length <= edge.fills.whole()) else {
        return Err(error);
    };
    let fills = edge.fills.by(FillSource::Copy(Arc::new(edge.ipfs.file_body(&mapping.cid))));
    fetch_with_timeout(edge, "ipfs", blob::open(read, &fills, id)).await.ok_or(error)
}

/// Fetches an IPFS file from Walrus, if it has a known copy there that is not blocked.
pub(in crate::edge) async fn fetch_walrus_copy_of_cid(
    read: &ReadRequest<'_>,
    cid: &Cid,
) -> Option<Content> {
    let edge = read.edge;
    let blob = edge.ipfs.copy_resolver().find_walrus_copy(cid).await?.blob;
    authorize::check_not_blocked(&edge.log, &ContentId::Blob(blob)).ok()?;
    let mut found = fetch_with_timeout(edge, "walrus", blob::open(read, &edge.fills, blob)).await?;
    // Only the control plane's mapping links these bytes to the CID; it is not verified.
    found.facts.name_is_immutable = false;
    Some(found)
}

/// Fetches a copy with a timeout, and records the result in metrics.
async fn fetch_with_timeout(
    edge: &Edge,
    network: &'static str,
    fetch: impl Future<Output = Result<Content, ServeError>>,
) -> Option<Content> {
    let found = timeout(REPLICA_FETCH_TIMEOUT, fetch).await.ok().and_then(Result::ok);
    edge.ipfs.metrics().record_fallback(network, if found.is_some() { "served" } else { "failed" });
    found
}
