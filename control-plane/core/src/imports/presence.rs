//! Queries about content on Walrus. They go to edges, which verify what they serve, unless no edge can be used.

use std::{sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use tokio::time::{Instant, sleep, timeout};
use wcdn_proto::{BlobId, ContentId, ObjectId, pb::edge::v1::ContentOnly};
use wcdn_walrus::{
    Aggregator, AggregatorError, Encoding, HttpClient, HttpOptions, InvalidAnswer, Outage,
    ResolvedObject, quilt::QuiltIndex,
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
    /// An edge found that the blob is not a quilt.
    NotAQuilt,
    /// Every source failed or timed out.
    Unanswered,
    /// No source accepted a connection.
    Unreachable,
}

/// Number of edges and of aggregators per query.
const MAX_EDGES_PER_PROBE: usize = 1;
const MAX_AGGREGATORS_PER_PROBE: usize = 2;

/// Total timeout of one query, for which an edge may have to read from Walrus.
const PROBE_TIMEOUT: Duration = Duration::from_secs(8);

/// Delay after a 429 response. A long list exceeds an edge's `limits.misses_per_client`.
const THROTTLE_DELAY: Duration = Duration::from_millis(500);

impl ContentPresenceProber {
    pub(super) fn new(nodes: Arc<Nodes>, health: Monitor) -> Self {
        Self { nodes, health, http: HttpClient::new(HttpOptions::default()) }
    }

    /// Returns the length of the content, which shows that it is on Walrus. One positive response is enough.
    pub(super) async fn length(&self, content: ContentId) -> Result<u64, ProbeFailure> {
        let request = move |source: Aggregator| fetch_length(source, content);
        self.query(request).await
    }

    /// Returns whether aggregators report the content missing. Nothing verifies that.
    pub(super) async fn aggregators_lack(&self, content: ContentId) -> bool {
        let request = move |source: Aggregator| async move {
            fetch_length(source, content).await.map_err(ProbeFailure::from)
        };
        let result = query_sources(&pick_aggregators(&self.health), PROBE_TIMEOUT, request).await;
        result == Err(ProbeFailure::Absent)
    }

    /// Returns the first byte of a blob that has `length` bytes.
    pub(super) async fn first_byte(&self, blob: BlobId, length: u64) -> Result<u8, ProbeFailure> {
        let request = move |source: Aggregator| fetch_first_byte(source, blob, length);
        self.query(request).await
    }

    pub(super) async fn quilt_index(
        &self,
        encoding: Encoding,
        quilt: BlobId,
    ) -> Result<QuiltIndex, ProbeFailure> {
        let request = move |source: Aggregator| async move { source.files(encoding, &quilt).await };
        self.query(request).await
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

    /// Picks an edge and aggregators, in the order in which to query them. An aggregator's response is not verified.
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

    /// Requests a value that an import stores.
    async fn query<T, F>(&self, request: impl Fn(Aggregator) -> F + Copy) -> Result<T, ProbeFailure>
    where
        F: Future<Output = Result<T, AggregatorError>>,
    {
        let request = move |source: Aggregator| retry_while_throttled(source, request);
        if self.nodes.sessions.any_serves_only(ContentOnly::Pinned) {
            return query_sources(&self.endpoints_to_probe(), PROBE_TIMEOUT, request).await;
        }
        query_edges(&self.edges(), &pick_aggregators(&self.health), PROBE_TIMEOUT, request).await
    }
}

impl ProbeFailure {
    pub(super) fn into_refusal(self, id: ContentId) -> Refusal {
        match self {
            Self::Absent | Self::NotAQuilt => Refusal::NoContent { id },
            Self::Unanswered | Self::Unreachable => Refusal::NoSource { id },
        }
    }
}

impl From<AggregatorError> for ProbeFailure {
    fn from(error: AggregatorError) -> Self {
        match error {
            AggregatorError::NotAQuilt => Self::NotAQuilt,
            _ if error.is_not_found() => Self::Absent,
            _ if error.outage().is_some_and(|outage| outage != Outage::Broken) => Self::Unreachable,
            _ => Self::Unanswered,
        }
    }
}

/// Returns the first successful result from `edges`. A slow or failing edge is no reason to trust an aggregator.
///
/// The exception is a control plane that cannot connect to `node.url`, as with a private certificate authority. It could
/// otherwise import nothing.
async fn query_edges<T, F>(
    edges: &[Aggregator],
    aggregators: &[Aggregator],
    limit: Duration,
    request: impl Fn(Aggregator) -> F + Copy,
) -> Result<T, ProbeFailure>
where
    F: Future<Output = Result<T, ProbeFailure>>,
{
    match query_sources(edges, limit, request).await {
        Err(ProbeFailure::Unreachable) => query_sources(aggregators, limit, request).await,
        result => result,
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
    let mut unreachable = 0;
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
            Ok(Some(Err(ProbeFailure::NotAQuilt))) => return Err(ProbeFailure::NotAQuilt),
            Ok(Some(Err(ProbeFailure::Absent))) => failure = ProbeFailure::Absent,
            Ok(Some(Err(ProbeFailure::Unreachable))) => {
                unreachable += 1;
                if unreachable == sources.len() {
                    return Err(ProbeFailure::Unreachable);
                }
            }
            Ok(Some(Err(ProbeFailure::Unanswered))) | Err(_) => {}
            Ok(None) => break,
        }
    }
    Err(failure)
}

/// Repeats a request while the source returns 429. The caller sets the timeout.
async fn retry_while_throttled<T, F>(
    source: Aggregator,
    request: impl Fn(Aggregator) -> F,
) -> Result<T, ProbeFailure>
where
    F: Future<Output = Result<T, AggregatorError>>,
{
    loop {
        let response = request(source.clone());
        let delay = match response.await {
            Err(AggregatorError::TooManyRequests { retry_after }) => retry_after,
            result => return result.map_err(ProbeFailure::from),
        };
        sleep(delay.unwrap_or_default().max(THROTTLE_DELAY)).await;
    }
}

async fn fetch_length(source: Aggregator, content: ContentId) -> Result<u64, AggregatorError> {
    match content {
        ContentId::Patch(patch) => Ok(source.file(&patch).await?.total()),
        ContentId::Blob(id) => source.blob_length(&id).await,
    }
}

async fn fetch_first_byte(
    source: Aggregator,
    blob: BlobId,
    length: u64,
) -> Result<u8, AggregatorError> {
    let mut response = Box::pin(source.blob_part(&blob, 0..=0, Some(length))).await?;
    while let Ok(Some(chunk)) = response.chunk().await {
        if let Some(byte) = chunk.first() {
            return Ok(*byte);
        }
    }
    Err(InvalidAnswer::Short.into())
}

#[cfg(test)]
mod tests {
    use std::{cell::Cell, future::ready};

    use axum::{Router, routing::get};
    use tokio::net::{TcpListener, TcpSocket};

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
        let request = move |source: Aggregator| async move {
            fetch_length(source, content).await.map_err(ProbeFailure::from)
        };
        tokio::select! {
            _ = axum::serve(other, router).into_future() => unreachable!("it serves on"),
            found = query_sources(&sources, PROBE_TIMEOUT, request) => assert_eq!(found, Ok(7)),
        }
        drop(silent);
    }

    #[tokio::test]
    async fn an_aggregator_replaces_only_edges_that_accept_no_connection() {
        let slow = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let wrong = TcpListener::bind("127.0.0.1:0").await.unwrap();
        // This socket does not listen, so connections are refused.
        let closed = TcpSocket::new_v4().unwrap();
        closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let http = HttpClient::new(HttpOptions::default());
        let addresses = [slow.local_addr(), closed.local_addr(), wrong.local_addr()];
        let sources = addresses.map(|address| {
            let url = format!("http://{}", address.unwrap());
            Aggregator::new(http.clone(), url.parse().unwrap())
        });
        let (edges, aggregators) = sources.split_at(2);
        let content = ContentId::Blob(BlobId::from_bytes([7; 32]));
        let request = move |source: Aggregator| async move {
            fetch_length(source, content).await.map_err(ProbeFailure::from)
        };
        let short = Duration::from_millis(200);
        let queries = Box::pin(async {
            for (edges, limit, expected) in [
                (edges, short, Err(ProbeFailure::Unanswered)),
                (&edges[..0], short, Err(ProbeFailure::Unanswered)),
                (&edges[1..], PROBE_TIMEOUT, Ok(7)),
            ] {
                assert_eq!(query_edges(edges, aggregators, limit, request).await, expected);
            }
        });
        let router = Router::new().route("/v1/blobs/{id}", get(|| async { "seven b" }));
        tokio::select! {
            _ = axum::serve(wrong, router).into_future() => unreachable!("the server never stops"),
            () = queries => {}
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_throttled_request_is_repeated() {
        let http = HttpClient::new(HttpOptions::default());
        let source = Aggregator::new(http, "http://edge.invalid".parse().unwrap());
        let attempts = Cell::new(0);
        let request = |_: Aggregator| {
            attempts.set(attempts.get() + 1);
            ready(match attempts.get() {
                1 | 2 => Err(AggregatorError::TooManyRequests { retry_after: None }),
                attempt => Ok(attempt),
            })
        };
        assert_eq!(retry_while_throttled(source, request).await, Ok(3));
    }
}
