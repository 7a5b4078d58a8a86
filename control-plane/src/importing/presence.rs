//! Whether Walrus has something: asked of an edge, which proves what it serves, and then of aggregators.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use rand::seq::SliceRandom as _;
use tokio::time::{Instant, timeout};
use wcdn_proto::ContentId;
use wcdn_walrus::{Aggregator, AggregatorError, BaseUrl, HttpClient, HttpOptions};

use crate::{
    health::Monitor,
    nodes::{Nodes, tracker::State},
    origin::target::{Kind, Target},
};

/// Who can tell.
pub(super) struct Sources {
    nodes: Arc<Nodes>,
    health: Monitor,
    http: HttpClient,
}

/// What they say.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    /// It is there, and has so many bytes.
    There { bytes: u64 },
    /// It is not, by all who answered.
    Absent,
    /// Nobody answered in time.
    Unknown,
}

/// Edges and aggregators that are asked of one thing.
const EDGES: usize = 1;
const AGGREGATORS: usize = 2;

/// How long all of them may take together: whoever sends a list waits for that of two files.
const PATIENCE: Duration = Duration::from_secs(4);

impl Sources {
    pub(super) fn new(nodes: Arc<Nodes>, health: Monitor) -> Self {
        Self { nodes, health, http: HttpClient::new(HttpOptions::default()) }
    }

    /// Whether Walrus has it. One who says so suffices.
    pub(super) async fn look(&self, content: &ContentId) -> Presence {
        look(&self.all(), content).await
    }

    fn all(&self) -> Vec<Aggregator> {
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
        let edges = edges.into_iter().take(EDGES);
        let edges = edges.map(|url| Aggregator::new(self.http.clone(), url));
        let aggregators = aggregators.iter().take(AGGREGATORS);
        edges.chain(aggregators.map(|target| self.health.prober.aggregator(target))).collect()
    }
}

/// Asks one after the other. Each has its share of the time that is left, so that one who says nothing hides no other.
async fn look(sources: &[Aggregator], content: &ContentId) -> Presence {
    let (mut said, end) = (Presence::Unknown, Instant::now() + PATIENCE);
    for (source, left) in sources.iter().zip((1..=sources.len()).rev()) {
        let time = end.saturating_duration_since(Instant::now());
        let share = time / u32::try_from(left).unwrap_or(u32::MAX);
        match timeout(share, bytes(source, content)).await {
            Ok(Ok(bytes)) => return Presence::There { bytes },
            Ok(Err(AggregatorError::BlobNotFound | AggregatorError::PatchNotFound)) => {
                said = Presence::Absent;
            }
            Ok(Err(_)) | Err(_) => {}
        }
    }
    said
}

/// Returns the length of the content. The content is expected to exist, so a cached 404 is bypassed.
async fn bytes(source: &Aggregator, content: &ContentId) -> Result<u64, AggregatorError> {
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
    async fn one_who_says_nothing_hides_no_other() {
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
            found = look(&sources, &content) => assert_eq!(found, Presence::There { bytes: 7 }),
        }
        drop(silent);
    }
}
