//! Checks whether content is on Walrus, by querying an edge, which verifies what it serves, and then aggregators.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use rand::seq::SliceRandom as _;
use tokio::time::{Instant, timeout};
use wcdn_proto::ContentId;
use wcdn_store::origins::model::target::{Kind, Target};
use wcdn_walrus::{Aggregator, AggregatorError, BaseUrl, HttpClient, HttpOptions};

use crate::{
    fleet::{Nodes, tracker::State},
    origins::Monitor,
    publishing::sources::pick_edges,
};

/// The edges and aggregators that can be queried.
pub(super) struct ContentPresenceProber {
    nodes: Arc<Nodes>,
    health: Monitor,
    http: HttpClient,
}

/// Result of a presence check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ContentPresence {
    /// The content exists and has this size.
    Present { bytes: u64 },
    /// Every source that responded reported it missing.
    Absent,
    /// No source responded in time.
    Unknown,
}

/// Number of edges and of aggregators queried per check.
const MAX_EDGES_PER_PROBE: usize = 1;
const MAX_AGGREGATORS_PER_PROBE: usize = 2;

/// Total timeout of one check. A client that sends a list waits for up to two checks.
const PROBE_TIMEOUT: Duration = Duration::from_secs(4);

impl ContentPresenceProber {
    pub(super) fn new(nodes: Arc<Nodes>, health: Monitor) -> Self {
        Self { nodes, health, http: HttpClient::new(HttpOptions::default()) }
    }

    /// Checks whether the content is on Walrus. One positive response is enough.
    pub(super) async fn probe(&self, content: &ContentId) -> ContentPresence {
        probe_in_order(&self.endpoints_to_probe(), content).await
    }

    /// Picks edges that serve any content to a control plane.
    pub(super) fn edges(&self) -> Vec<Aggregator> {
        pick_edges(&self.nodes, &self.http)
    }

    pub(super) fn endpoints_to_probe(&self) -> Vec<Aggregator> {
        let nodes = self.nodes.tracker.lock().nodes(Instant::now());
        let live = nodes.iter().filter(|node| matches!(node.state, State::Live));
        let urls = live.filter_map(|node| {
            Some((&node.who.region, node.who.edge_url.parse::<BaseUrl>().ok()?))
        });
        let mut edges: Vec<BaseUrl> = urls.collect::<BTreeMap<_, _>>().into_values().collect();
        edges.shuffle(&mut rand::rng());
        let mut aggregators = Target::all(&self.health.pools.now());
        aggregators.retain(|it| it.key.kind == Kind::Aggregator && !it.origin.ejected);
        aggregators.shuffle(&mut rand::rng());
        let edges = edges.into_iter().take(MAX_EDGES_PER_PROBE);
        let edges = edges.map(|url| Aggregator::new(self.http.clone(), url));
        let aggregators = aggregators.iter().take(MAX_AGGREGATORS_PER_PROBE);
        edges.chain(aggregators.map(|target| self.health.prober.aggregator(target))).collect()
    }
}

/// Queries the sources in turn. Each gets a share of the remaining time, so an unresponsive one does not starve the
/// others.
async fn probe_in_order(sources: &[Aggregator], content: &ContentId) -> ContentPresence {
    let (mut presence, deadline) = (ContentPresence::Unknown, Instant::now() + PROBE_TIMEOUT);
    for (source, sources_left) in sources.iter().zip((1..=sources.len()).rev()) {
        let remaining = deadline.saturating_duration_since(Instant::now());
        let share = remaining / u32::try_from(sources_left).unwrap_or(u32::MAX);
        match timeout(share, fetch_content_length(source, content)).await {
            Ok(Ok(bytes)) => return ContentPresence::Present { bytes },
            Ok(Err(AggregatorError::BlobNotFound | AggregatorError::PatchNotFound)) => {
                presence = ContentPresence::Absent;
            }
            Ok(Err(_)) | Err(_) => {}
        }
    }
    presence
}

/// Returns the length of the content. The content is expected to exist, so a cached 404 is bypassed.
async fn fetch_content_length(
    source: &Aggregator,
    content: &ContentId,
) -> Result<u64, AggregatorError> {
    let source = source.bypassing_cached_404();
    match content {
        ContentId::Patch(patch) => Ok(source.file(patch).await?.total()),
        ContentId::Blob(id) => source.blob_length(id).await,
    }
}

#[cfg(test)]
mod tests {
    use axum::{Router, routing::get};
    use tokio::net::TcpListener;
    use wcdn_proto::BlobId;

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
        tokio::select! {
            _ = axum::serve(other, router).into_future() => unreachable!("it serves on"),
            found = probe_in_order(&sources, &content) => assert_eq!(found, ContentPresence::Present { bytes: 7 }),
        }
        drop(silent);
    }
}
