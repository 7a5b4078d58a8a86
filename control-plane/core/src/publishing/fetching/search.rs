//! The search for a blob whose storage has ended, in the caches of all edges.
//!
//! An edge that receives the request looks in its memory, on its disk, in its region's Redis and at its peers.

use std::{collections::BTreeMap, time::Duration};

use bytes::{Bytes, BytesMut};
use http::StatusCode;
use tokio::time::{Instant, timeout, timeout_at};
use wcdn_proto::{BlobId, ContentId, QuiltPatchId};
use wcdn_store::publishing::repack::QuiltFile;
use wcdn_walrus::{Aggregator, AggregatorError};

use super::{FetchError, reserved::ReservedBlob};
use crate::{
    jobs::RetryForever as _, publishing::PublishingLeader, uploads::spool::ReserveFailure,
};

/// Time after which a search queries no further edge. The order is random, so the next search starts with others.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(300);

/// Timeout for one file of a quilt. After it, the edge is not asked for the other files.
const FILE_TIMEOUT: Duration = Duration::from_secs(60);

/// The result of a search that did not return the blob.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::publishing) enum NotRecovered {
    /// Every edge has reported that it has neither the blob nor any file in it.
    Missing,
    /// An edge has only a part of the blob, or did not respond.
    Inconclusive,
    /// A source has the blob, but the control plane could not hold it.
    Local(ReserveFailure),
}

impl PublishingLeader {
    /// Like [`Self::fetch_reserved`], but tries every live edge, one after the other.
    pub(in crate::publishing) async fn fetch_for_recovery(
        &self,
        blob: &BlobId,
        digest: Option<[u8; 32]>,
    ) -> Result<ReservedBlob, NotRecovered> {
        let (edges, aggregators) = self.shared.publishers.recovery_sources(&self.shared.nodes);
        let deadline = Instant::now() + SEARCH_TIMEOUT;
        let mut is_conclusive = !edges.has_unreachable;
        let mut local = None;
        for edge in &edges.live {
            if Instant::now() >= deadline {
                is_conclusive = false;
                break;
            }
            match self.fetch_reserved_from(edge, blob, digest).await {
                Ok(fetched) => return Ok(fetched),
                Err(FetchError::Request(error)) if is_absent(&error) => {}
                Err(error) => {
                    is_conclusive = false;
                    local = local.or(error.local_cause());
                }
            }
        }
        for aggregator in &aggregators {
            match self.fetch_reserved_from(aggregator, blob, digest).await {
                Ok(fetched) => return Ok(fetched),
                Err(error) => local = local.or(error.local_cause()),
            }
        }
        if let Some(failure) = local {
            return Err(NotRecovered::Local(failure));
        }
        if !is_conclusive {
            return Err(NotRecovered::Inconclusive);
        }
        let probe = Box::pin(self.are_quilt_files_absent(blob, &edges.live));
        match timeout_at(deadline, probe).await {
            Ok(true) => Err(NotRecovered::Missing),
            Ok(false) | Err(_) => Err(NotRecovered::Inconclusive),
        }
    }

    /// Downloads those files of an expired quilt that an edge still has, and verifies them against their digests.
    pub(in crate::publishing) async fn fetch_cached_files(
        &self,
        files: &[QuiltFile],
    ) -> BTreeMap<QuiltPatchId, Bytes> {
        let (edges, _) = self.shared.publishers.recovery_sources(&self.shared.nodes);
        let mut found = BTreeMap::new();
        for edge in &edges.live {
            for file in files {
                if found.contains_key(&file.patch) {
                    continue;
                }
                match timeout(FILE_TIMEOUT, Box::pin(fetch_file(edge, file))).await {
                    Ok(Some(content)) => {
                        found.insert(file.patch, content);
                    }
                    Ok(None) => {}
                    Err(_) => break,
                }
            }
        }
        found
    }

    /// Checks that no edge has a file of this blob, if it is a quilt. Edges cache such files apart from their quilt, and keep
    /// serving them.
    async fn are_quilt_files_absent(&self, blob: &BlobId, edges: &[Aggregator]) -> bool {
        let store = self.store();
        let files = store.retry_forever("list quilt files", || store.uploads_in_blob(blob)).await;
        for file in files {
            let ContentId::Patch(patch) = file.content else { continue };
            for edge in edges {
                if !edge.file(&patch).await.is_err_and(|error| is_absent(&error)) {
                    return false;
                }
            }
        }
        true
    }
}

/// Downloads one file of a quilt. Returns `None` unless it arrives and matches its digest.
async fn fetch_file(edge: &Aggregator, file: &QuiltFile) -> Option<Bytes> {
    let digest = file.digest?;
    let mut response = edge.file(&file.patch).await.ok()?;
    if response.total() != file.length {
        return None;
    }
    let mut content = BytesMut::new();
    while let Some(chunk) = response.chunk().await.ok()? {
        content.extend_from_slice(&chunk);
    }
    (*blake3::hash(&content).as_bytes() == digest).then(|| content.freeze())
}

/// Returns whether an edge's error shows that it has no copy worth keeping. An edge that serves only pinned content returns 403
/// for a blob that it has not cached.
fn is_absent(error: &AggregatorError) -> bool {
    match error {
        AggregatorError::BlobNotFound | AggregatorError::Blocked => true,
        AggregatorError::Unexpected { status } => *status == StatusCode::FORBIDDEN,
        _ => false,
    }
}
