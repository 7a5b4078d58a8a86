//! Selection of the edges and aggregators from which the control plane downloads stored content.
//!
//! Each download tries a random few, so that it does not wait for every source, and so that the load is spread over the
//! per-client rate limits of all edges.

use std::collections::BTreeSet;

use http::HeaderName;
use rand::seq::SliceRandom as _;
use tokio::time::Instant;
use wcdn_proto::billing::INTERNAL_READ_HEADER;
use wcdn_store::origins::model::target::{Kind, Target};
use wcdn_walrus::{Aggregator, HttpClient};

use crate::{
    fleet::{Nodes, tracker::State},
    origins::Monitor,
};

/// Number of edges, each in a different region, that are tried before the aggregators.
const MAX_EDGE_SOURCES: usize = 2;

/// Number of aggregators tried when downloading a stored blob.
const MAX_AGGREGATOR_SOURCES: usize = 3;

/// Picks live edges of different regions. `http` must be allowed to reach private addresses. The edges bill these
/// reads to no tenant.
pub(crate) fn pick_edges(nodes: &Nodes, http: &HttpClient) -> Vec<Aggregator> {
    let token = &nodes.internal_read_token;
    let mut nodes = nodes.tracker.lock().nodes(Instant::now());
    nodes.shuffle(&mut rand::rng());
    let mut regions = BTreeSet::new();
    let live = nodes.iter().filter(|node| matches!(node.state, State::Live));
    live.filter_map(|node| Some((&node.who.region, node.who.edge_url.parse().ok()?)))
        .filter(|(region, _)| regions.insert(*region))
        .take(MAX_EDGE_SOURCES)
        .map(|(_, url)| {
            Aggregator::new(http.clone(), url)
                .with_secret_header(HeaderName::from_static(INTERNAL_READ_HEADER), token.clone())
        })
        .collect()
}

/// Picks aggregators that are not ejected.
pub(crate) fn pick_aggregators(health: &Monitor) -> Vec<Aggregator> {
    let mut targets = Target::all(&health.pools.now());
    targets.retain(|target| target.key.kind == Kind::Aggregator && !target.origin.ejected);
    targets.shuffle(&mut rand::rng());
    let targets = targets.iter().take(MAX_AGGREGATOR_SOURCES);
    targets.map(|target| health.prober.aggregator(target)).collect()
}
