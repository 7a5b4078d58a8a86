//! The set of storage nodes, with health tracking and backoff.

use std::{collections::HashMap, sync::Arc, time::Duration};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rand::seq::SliceRandom as _;
use tokio::time::Instant;
use wcdn_types::{Backoff, Breaker, BreakerPolicy};
use wcdn_walrus::StorageNode;

use super::latency::LatencyEstimator;

/// The known storage nodes and their health.
#[derive(Debug)]
pub struct Nodes {
    current: ArcSwap<NodeSet>,
    /// Average over all nodes.
    latency: Mutex<LatencyEstimator>,
}

#[derive(Debug, Default)]
struct NodeSet {
    nodes: Vec<Arc<Node>>,
    owners_by_shard: HashMap<u16, Vec<Arc<Node>>>,
}

/// One storage node and its health.
#[derive(Debug)]
pub struct Node {
    /// HTTP client for the node.
    pub client: StorageNode,
    health: Arc<Mutex<NodeHealth>>,
}

#[derive(Debug, Default)]
struct NodeHealth {
    breaker: Breaker<Instant>,
    latency: LatencyEstimator,
    is_silent: bool,
}

/// Owners of one shard: the previous and the new one during an epoch change.
const MAX_OWNERS_PER_SHARD: usize = 2;

/// Backoff after a failure.
const POLICY: BreakerPolicy =
    BreakerPolicy::new(Backoff::new(Duration::from_secs(1), Duration::from_secs(60)));

impl Nodes {
    pub(super) fn new(nodes: Vec<StorageNode>) -> Self {
        let this = Self { current: ArcSwap::default(), latency: Mutex::default() };
        this.replace(nodes.into_iter().map(|node| (node, Vec::new())));
        this
    }

    /// Replaces the nodes and their shards. Nodes that remain keep their health state.
    pub(super) fn replace(&self, nodes: impl IntoIterator<Item = (StorageNode, Vec<u16>)>) {
        let (previous, mut updated) = (self.current.load(), NodeSet::default());
        for (client, shards) in nodes {
            let existing = previous.nodes.iter().find(|node| node.client.is_same(&client));
            let health = existing.map(|node| Arc::clone(&node.health)).unwrap_or_default();
            let node = Arc::new(Node { client, health });
            for shard in shards {
                let owners = updated.owners_by_shard.entry(shard).or_default();
                if owners.len() < MAX_OWNERS_PER_SHARD {
                    owners.push(Arc::clone(&node));
                }
            }
            updated.nodes.push(node);
        }
        self.current.store(Arc::new(updated));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.current.load().nodes.is_empty()
    }

    pub(super) fn has_healthy_node(&self) -> bool {
        self.current.load().nodes.iter().any(|node| !node.is_in_backoff())
    }

    /// Returns up to `count` nodes: healthy ones in random order, then those whose backoff ends soonest.
    pub(super) fn pick_healthiest(&self, count: usize) -> Vec<Arc<Node>> {
        let now = Instant::now();
        let mut order = self.current.load().nodes.clone();
        order.shuffle(&mut rand::rng());
        order.sort_by_cached_key(|it| it.health.lock().breaker.open_until(now));
        order.truncate(count);
        order
    }

    /// Returns the owner of a shard, if known.
    pub fn of_shard(&self, shard: u16) -> Option<Arc<Node>> {
        self.shard_owners(shard).into_iter().next()
    }

    /// Returns the known owners of a shard, healthy ones first.
    pub(super) fn shard_owners(&self, shard: u16) -> Vec<Arc<Node>> {
        let mut owners =
            self.current.load().owners_by_shard.get(&shard).cloned().unwrap_or_default();
        owners.sort_by_cached_key(|node| node.is_in_backoff());
        owners
    }

    /// Returns the average latency of all nodes.
    pub(super) fn average_latency(&self) -> LatencyEstimator {
        *self.latency.lock()
    }

    /// Returns the latency to expect from a node: its own average, or that of all nodes if it is higher.
    pub(super) fn latency_of(&self, node: &Node) -> LatencyEstimator {
        let own = node.health.lock().latency;
        own.max(self.average_latency())
    }

    /// Records the duration of a successful metadata request.
    pub(super) fn record_latency(&self, node: &Node, sample: Duration) {
        node.health.lock().latency.record(sample);
        self.latency.lock().record(sample);
    }
}

impl Node {
    /// Returns whether the node is in backoff after a failure.
    pub fn is_in_backoff(&self) -> bool {
        self.health.lock().breaker.open_until(Instant::now()).is_some()
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `is_in_backoff`")]
    pub fn is_left_alone(&self) -> bool {
        self.is_in_backoff()
    }

    /// Records a successful response, and clears the backoff.
    pub fn record_success(&self) {
        let mut health = self.health.lock();
        health.breaker.reset();
        health.is_silent = false;
    }

    /// Records that a row had to be decoded because the node did not respond.
    pub(super) fn record_silence(&self) {
        self.health.lock().is_silent = true;
    }

    /// Returns whether the node has served nothing since [`Self::record_silence`].
    pub(super) fn is_silent(&self) -> bool {
        self.health.lock().is_silent
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `record_success`")]
    pub fn answered(&self) {
        self.record_success()
    }

    /// Records a failure, and starts or extends the backoff.
    pub fn failed(&self) {
        self.health.lock().breaker.open(&POLICY, Instant::now());
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;
    use wcdn_walrus::{HttpClient, HttpOptions};

    use super::*;

    fn hosts(nodes: &[Arc<Node>]) -> String {
        nodes.iter().map(|node| node.client.url().host()).collect()
    }

    fn clients<const N: usize>(urls: [&str; N]) -> [StorageNode; N] {
        let http = HttpClient::new(HttpOptions::default());
        urls.map(|url| StorageNode::new(http.clone(), url.parse().unwrap()))
    }

    #[tokio::test(start_paused = true)]
    async fn failing_node_is_tried_last_for_a_while() {
        let nodes = Nodes::new(clients(["http://a", "http://b", "http://c"]).to_vec());
        let present = nodes.current.load_full();
        let [a, b, _] = &present.nodes[..] else { panic!("there are three") };
        a.failed();
        a.failed();
        b.failed();
        for _ in 0..20 {
            assert_eq!(hosts(&nodes.pick_healthiest(3)), "cba");
        }
        advance(Duration::from_secs(3)).await;
        assert!((0..100).any(|_| hosts(&nodes.pick_healthiest(1)) == "a"), "it has another chance");
        a.record_success();
        a.failed();
        advance(Duration::from_secs(2)).await;
        assert!((0..100).any(|_| hosts(&nodes.pick_healthiest(1)) == "a"), "an answer makes good");
    }

    #[tokio::test(start_paused = true)]
    async fn committee_change_replaces_nodes_and_keeps_state_of_remaining_ones() {
        let nodes = Nodes::new(clients(["http://a", "http://b"]).to_vec());
        assert!(nodes.of_shard(1).is_none());
        nodes.current.load().nodes[0].failed();
        let [a, c] = clients(["http://a", "http://c"]);
        nodes.replace([(a, vec![1, 3]), (c, vec![2])]);
        for _ in 0..20 {
            assert_eq!(hosts(&nodes.pick_healthiest(3)), "ca", "a has failed before");
        }
        let of = |shard| nodes.of_shard(shard).map(|node| hosts(&[node]));
        assert_eq!(
            [1, 2, 3, 4].map(of),
            [Some("a".into()), Some("c".into()), Some("a".into()), None]
        );
        nodes.replace([]);
        assert!(nodes.is_empty() && nodes.of_shard(1).is_none());
    }
}
