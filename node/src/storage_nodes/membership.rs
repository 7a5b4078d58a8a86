//! Who is asked for hashes: whom the configuration names, or else whom a control plane does.

use std::{sync::Arc, time::Duration};

use wcdn_walrus::{Committee, HttpClient, HttpOptions, Member, Network, StorageNode};

use super::Nodes;
use crate::{config, storage_nodes::metrics::ProofMetrics};

/// Lower bound of the connect timeout. `fetch.connect_timeout` may be tuned for nearby aggregators, but storage nodes
/// are spread over the world.
const MIN_CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Decides who is among the [`Nodes`].
#[derive(Debug)]
pub struct Membership {
    nodes: Arc<Nodes>,
    /// Connects to whatever address.
    open: HttpClient,
    /// Connects to the public internet alone.
    public: HttpClient,
    network: Network,
    /// Whether the configuration names some: then nobody else does.
    are_configured: bool,
    metrics: Arc<ProofMetrics>,
}

impl Membership {
    /// Begins with those that the configuration names, which has been checked.
    ///
    /// Whoever runs a storage node writes its address into the committee, and may change it: only those in the public
    /// internet are asked. What the configuration names by itself is the operator's own word.
    pub fn new(
        config: &config::Walrus,
        nodes: Arc<Nodes>,
        metrics: &Arc<ProofMetrics>,
        http: &HttpClient,
        mut options: HttpOptions,
    ) -> Self {
        let mut http = http.clone();
        if options.connect_timeout < MIN_CONNECT_TIMEOUT {
            options.connect_timeout = MIN_CONNECT_TIMEOUT;
            http = HttpClient::new(options.clone());
        }
        let committee = config.committee().unwrap_or_default();
        let this = Self {
            nodes,
            open: http.clone(),
            public: HttpClient::new(HttpOptions { public_only: true, ..options }),
            network: config.network,
            are_configured: !config.storage_nodes.is_empty() || committee.is_some(),
            metrics: Arc::clone(metrics),
        };
        let named = config.storage_nodes.iter().cloned();
        let named = named.map(|url| (StorageNode::new(http.clone(), url), Vec::new()));
        if let Some(committee) = &committee {
            let (nodes, left_out) = (committee.members().len(), committee.left_out());
            tracing::info!(
                nodes,
                left_out,
                "loaded the storage node list from walrus.committee_file"
            );
        }
        let members = committee.as_ref().map(Committee::members).unwrap_or_default();
        this.replace(named.chain(members.iter().map(|it| connected(&this.public, it))));
        this
    }

    /// Whose blobs this node serves.
    pub fn network(&self) -> Network {
        self.network
    }

    /// Has these asked from now on, unless the configuration names others.
    pub fn take(&self, members: &[Member], allow_private: bool) {
        let http = if allow_private { &self.open } else { &self.public };
        if !self.are_configured {
            self.replace(members.iter().map(|member| connected(http, member)));
        }
    }

    /// Returns the clients of up to `count` storage nodes.
    pub(crate) fn sample(&self, count: usize) -> Vec<StorageNode> {
        self.nodes.some(count).iter().map(|node| node.client.clone()).collect()
    }

    fn replace(&self, nodes: impl Iterator<Item = (StorageNode, Vec<u16>)>) {
        let nodes: Vec<_> = nodes.collect();
        self.metrics.nodes(nodes.len());
        self.nodes.replace(nodes);
    }
}

fn connected(http: &HttpClient, member: &Member) -> (StorageNode, Vec<u16>) {
    (StorageNode::of(http, member), member.shards.clone())
}
