//! Queries about content on Walrus. They go to an edge, which verifies what it serves, and then to aggregators.

use std::{sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use tokio::time::{Instant, timeout};
use wcdn_proto::{BlobId, ContentId, ObjectId, pb::edge::v1::ContentOnly};
use wcdn_walrus::{
    Aggregator, AggregatorError, Encoding, HttpClient, HttpOptions, ResolvedObject,
    quilt::QuiltIndex,
};

use crate::{
    fleet::Nodes,
    origins::Monitor,
    publishing::sources::{pick_aggregators, pick_edges},
    refusal::Refusal,
};

/// The edges and aggregators that can be queried.
pub(super) struct ContentPresenceProber {
    nodes: Arc<Nodes>,
    health: Monitor,
    http: HttpClient,
}

/// The reason why no source answered a query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ProbeFailure {
    /// Every source that responded reported the content missing.
    Absent,
    /// Every source failed or timed out.
    Unanswered,
}

/// Number of edges and of aggregators per query.
const MAX_EDGES_PER_PROBE: usize = 1;
const MAX_AGGREGATORS_PER_PROBE: usize = 2;

/// Total timeout of one query. A client that sends a list waits for several in a row.
const PROBE_TIMEOUT: Duration = Duration::from_secs(4);

/// Total timeout for a quilt's index, on which all of its files depend.
const INDEX_TIMEOUT: Duration = Duration::from_secs(8);

impl ContentPresenceProber {
    pub(super) fn new(nodes: Arc<Nodes>, health: Monitor) -> Self {
        Self { nodes, health, http: HttpClient::new(HttpOptions::default()) }
    }

    /// Returns the length of the content, which shows that it is on Walrus. One positive response is enough.
    pub(super) async fn length(&self, content: ContentId) -> Result<u64, ProbeFailure> {
        let request = move |source: Aggregator| fetch_length(source, content);
        query_sources(&self.endpoints_to_probe(), PROBE_TIMEOUT, request).await
    }

    /// Returns the first byte of a blob that has `length` bytes.
    pub(super) async fn first_byte(&self, blob: BlobId, length: u64) -> Result<u8, ProbeFailure> {
        let request = move |source: Aggregator| fetch_first_byte(source, blob, length);
        query_sources(&self.endpoints_to_probe(), PROBE_TIMEOUT, request).await
    }

    pub(super) async fn quilt_index(
        &self,
        encoding: Encoding,
        quilt: BlobId,
    ) -> Result<QuiltIndex, ProbeFailure> {
        let request = move |source: Aggregator| async move {
            source.files(encoding, &quilt).await.map_err(ProbeFailure::from)
        };
        query_sources(&self.endpoints_to_probe(), INDEX_TIMEOUT, request).await
    }

    /// Looks up a Sui object. Edges are skipped: they cannot verify the result, and report a guessed media type like an attribute.
    pub(super) async fn resolve_object(
        &self,
        object: ObjectId,
    ) -> Result<ResolvedObject, ProbeFailure> {
        let request = move |source: Aggregator| async move {
            source.resolve_object(&object).await.map_err(ProbeFailure::from)
        };
        query_sources(&pick_aggregators(&self.health), PROBE_TIMEOUT, request).await
    }

    /// Picks edges, with the token that marks a control plane's reads.
    pub(super) fn edges(&self) -> Vec<Aggregator> {
        pick_edges(&self.nodes, &self.http)
    }

    /// Picks an edge and aggregators, in the order in which to query them.
    pub(super) fn endpoints_to_probe(&self) -> Vec<Aggregator> {
        let edges = self.edges().into_iter().take(MAX_EDGES_PER_PROBE);
        let aggregators = pick_aggregators(&self.health);
        let aggregators = aggregators.into_iter().take(MAX_AGGREGATORS_PER_PROBE);
        // With `content.only = "pinned"`, an edge returns 403 for uncached content, but may have the only reachable copy of a pin.
        if self.nodes.sessions.any_serves_only(ContentOnly::Pinned) {
            return aggregators.chain(edges).collect();
        }
        edges.chain(aggregators).collect()
    }
}

impl ProbeFailure {
    pub(super) fn into_refusal(self, id: ContentId) -> Refusal {
        match self {
            Self::Absent => Refusal::NoContent { id },
            Self::Unanswered => Refusal::NoSource { id },
        }
    }
}

impl From<AggregatorError> for ProbeFailure {
    fn from(error: AggregatorError) -> Self {
        if error.is_not_found() { Self::Absent } else { Self::Unanswered }
    }
}

/// Returns the first successful result of `request`. The content is expected to exist, so a cached 404 is bypassed.
///
/// The next source is queried when one fails or has used its share of `limit`. A slow source can still win afterwards.
pub(super) async fn query_sources<T, F>(
    sources: &[Aggregator],
    limit: Duration,
    request: impl Fn(Aggregator) -> F,
) -> Result<T, ProbeFailure>
where
    F: Future<Output = Result<T, ProbeFailure>>,
{
    let deadline = Instant::now() + limit;
    let mut failure = ProbeFailure::Unanswered;
    let mut waiting = sources.iter();
    let mut running = FuturesUnordered::new();
    while Instant::now() < deadline {
        if let Some(source) = waiting.next() {
            running.push(Box::pin(request(source.bypassing_cached_404())));
        }
        let shares = u32::try_from(waiting.len() + 1).unwrap_or(u32::MAX);
        let share = deadline.saturating_duration_since(Instant::now()) / shares;
        match timeout(share, running.next()).await {
            Ok(Some(Ok(result))) => return Ok(result),
            Ok(Some(Err(ProbeFailure::Absent))) => failure = ProbeFailure::Absent,
            Ok(Some(Err(ProbeFailure::Unanswered))) | Err(_) => {}
            Ok(None) => break,
        }
    }
    Err(failure)
}

async fn fetch_length(source: Aggregator, content: ContentId) -> Result<u64, ProbeFailure> {
    match content {
        ContentId::Patch(patch) => Ok(source.file(&patch).await?.total()),
        ContentId::Blob(id) => Ok(source.blob_length(&id).await?),
    }
}

async fn fetch_first_byte(
    source: Aggregator,
    blob: BlobId,
    length: u64,
) -> Result<u8, ProbeFailure> {
    let mut response = Box::pin(source.blob_part(&blob, 0..=0, Some(length))).await?;
    while let Ok(Some(chunk)) = response.chunk().await {
        if let Some(byte) = chunk.first() {
            return Ok(*byte);
        }
    }
    Err(ProbeFailure::Unanswered)
}

#[cfg(test)]
mod tests {
    use axum::{Router, routing::get};
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn unresponsive_aggregator_does_not_block_the_others() {
        let bound = async || TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (silent, other) = (bound().await, bound().await);
        let http = HttpClient::new(HttpOptions::default());
        let sources = [&silent, &other].map(|listener| {
            let url = format!("http://{}", listener.local_addr().unwrap());
            Aggregator::new(http.clone(), url.parse().unwrap())
        });
        let content = ContentId::Blob(BlobId::from_bytes([7; 32]));
        // As those answer who know no ranges.
        let router = Router::new().route("/v1/blobs/{id}", get(|| async { "seven b" }));
        let request = move |source: Aggregator| fetch_length(source, content);
        tokio::select! {
            _ = axum::serve(other, router).into_future() => unreachable!("it serves on"),
            found = query_sources(&sources, PROBE_TIMEOUT, request) => assert_eq!(found, Ok(7)),
        }
        drop(silent);
    }
}
