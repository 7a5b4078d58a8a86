//! Selection of the edges and aggregators from which the control plane downloads stored content.
//!
//! Each download tries a random few, so that it does not wait for every source, and so that the load is spread over the
//! per-client rate limits of all edges. Content that Walrus has lost may be on any one edge, so [`all_edges`] lists them all.

use std::collections::BTreeSet;

use http::HeaderName;
use rand::seq::SliceRandom as _;
use tokio::time::Instant;
use wcdn_proto::billing::INTERNAL_READ_HEADER;
use wcdn_store::{
    keep_warm::model::KeepWarm,
    origins::model::target::{Kind, Target},
};
use wcdn_walrus::{Aggregator, BaseUrl, HttpClient};

use crate::{
    fleet::{
        Nodes,
        tracker::{NodeStatus, State},
    },
    origins::Monitor,
};

/// Number of edges, each in a different region, that are tried before the aggregators.
const MAX_EDGE_SOURCES: usize = 2;

/// Number of aggregators tried when downloading a stored blob.
const MAX_AGGREGATOR_SOURCES: usize = 3;

/// The edges that may hold a copy of expired content.
pub(crate) struct AllEdges {
    /// The live edges, starting with those of the control plane's region.
    pub(crate) live: Vec<Aggregator>,
    /// Whether an edge is known that cannot be queried now.
    pub(crate) has_unreachable: bool,
}

/// Picks live edges of different regions, starting with the control plane's own. `http` must be allowed to reach private
/// addresses. The edges bill these reads to no tenant.
pub(crate) fn pick_edges(nodes: &Nodes, http: &HttpClient) -> Vec<Aggregator> {
    pick_warm_edges(nodes, http, &[])
}

/// Like [`pick_edges`], but starts with the regions that keep the content warm, which need not read it from Walrus. `warm` has
/// the settings of the warm vaults that contain it.
pub(super) fn pick_warm_edges(
    nodes: &Nodes,
    http: &HttpClient,
    warm: &[KeepWarm],
) -> Vec<Aggregator> {
    pick_edge_urls(nodes, warm).into_iter().map(|url| edge_client(url, nodes, http)).collect()
}

/// Returns the URLs of the edges that a download tries, starting with the regions in `warm`.
pub(crate) fn pick_edge_urls(nodes: &Nodes, warm: &[KeepWarm]) -> Vec<BaseUrl> {
    let mut edges = edges_local_first(nodes);
    edges
        .sort_by_key(|edge| !warm.iter().any(|setting| setting.includes(edge.who.region.as_str())));
    let mut regions = BTreeSet::new();
    let urls = edges.iter().filter_map(|edge| Some((&edge.who.region, url_if_live(edge)?)));
    urls.filter(|(region, _)| regions.insert(*region))
        .take(MAX_EDGE_SOURCES)
        .map(|(_, url)| url)
        .collect()
}

/// Like [`pick_edges`], but lists every edge.
pub(crate) fn all_edges(nodes: &Nodes, http: &HttpClient) -> AllEdges {
    let edges = edges_local_first(nodes);
    let urls = edges.iter().filter_map(url_if_live);
    let live = Vec::from_iter(urls.map(|url| edge_client(url, nodes, http)));
    let has_unreachable = live.len() < edges.len();
    AllEdges { live, has_unreachable }
}

/// Picks aggregators that are not ejected.
pub(crate) fn pick_aggregators(health: &Monitor) -> Vec<Aggregator> {
    let mut targets = Target::all(&health.pools.now());
    targets.retain(|target| target.key.kind == Kind::Aggregator && !target.origin.ejected);
    targets.shuffle(&mut rand::rng());
    let targets = targets.iter().take(MAX_AGGREGATOR_SOURCES);
    targets.map(|target| health.prober.aggregator(target)).collect()
}

fn edges_local_first(nodes: &Nodes) -> Vec<NodeStatus> {
    let mut edges = nodes.tracker.lock().nodes(Instant::now());
    edges.shuffle(&mut rand::rng());
    // The sort is stable, so the load stays spread within each group.
    edges.sort_by_key(|edge| edge.who.region != nodes.local_region);
    edges
}

fn url_if_live(edge: &NodeStatus) -> Option<BaseUrl> {
    edge.who.edge_url.parse().ok().filter(|_| edge.state == State::Live)
}

fn edge_client(url: BaseUrl, nodes: &Nodes, http: &HttpClient) -> Aggregator {
    let header = HeaderName::from_static(INTERNAL_READ_HEADER);
    Aggregator::new(http.clone(), url).with_secret_header(header, nodes.internal_read_token.clone())
}
