//! Selects the storage nodes to query: those in the configuration, or else those from a control plane.

use std::{sync::Arc, time::Duration};

use wcdn_walrus::{Committee, HttpClient, HttpOptions, Member, Network, StorageNode};

use super::Nodes;
use crate::{config, storage_nodes::metrics::ProofMetrics};

/// Lower bound of the connect timeout. `fetch.connect_timeout` may be tuned for nearby aggregators, but storage nodes
/// are spread over the world.
const MIN_CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Manager of the members of [`Nodes`].
#[derive(Debug)]
pub struct Membership {
    nodes: Arc<Nodes>,
    /// HTTP client that can connect to any address.
    unrestricted_http: HttpClient,
    /// HTTP client restricted to public addresses.
    public_http: HttpClient,
    network: Network,
    /// Whether the configuration lists nodes, in which case control plane updates are ignored.
    has_static_nodes: bool,
    metrics: Arc<ProofMetrics>,
}

impl Membership {
    /// Starts with the nodes from the validated configuration.
    ///
    /// Storage node operators control their addresses in the committee, so only public ones are contacted. URLs listed
    /// directly in the configuration are trusted.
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
            unrestricted_http: http.clone(),
            public_http: HttpClient::new(HttpOptions { public_only: true, ..options }),
            network: config.network,
            has_static_nodes: !config.storage_nodes.is_empty() || committee.is_some(),
            metrics: Arc::clone(metrics),
        };
        let configured = config.storage_nodes.iter().cloned();
        let configured = configured.map(|url| (StorageNode::new(http.clone(), url), Vec::new()));
        if let Some(committee) = &committee {
            let (nodes, left_out) = (committee.members().len(), committee.skipped_member_count());
            tracing::info!(
                nodes,
                left_out,
                "loaded the storage node list from walrus.committee_file"
            );
        }
        let members = committee.as_ref().map(Committee::members).unwrap_or_default();
        this.replace_nodes(
            configured.chain(members.iter().map(|it| member_client(&this.public_http, it))),
        );
        this
    }

    /// Returns the Walrus network that this node serves.
    pub fn network(&self) -> Network {
        self.network
    }

    /// Replaces the set of nodes, unless the configuration lists its own.
    pub fn update_members(&self, members: &[Member], allow_private: bool) {
        let http = if allow_private { &self.unrestricted_http } else { &self.public_http };
        if !self.has_static_nodes {
            self.replace_nodes(members.iter().map(|member| member_client(http, member)));
        }
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `update_members`")]
    pub fn take(&self, members: &[Member], allow_private: bool) {
        self.update_members(members, allow_private)
    }

    /// Returns the clients of up to `count` storage nodes.
    pub(crate) fn sample_nodes(&self, count: usize) -> Vec<StorageNode> {
        self.nodes.pick_healthiest(count).iter().map(|node| node.client.clone()).collect()
    }

    fn replace_nodes(&self, nodes: impl Iterator<Item = (StorageNode, Vec<u16>)>) {
        let nodes: Vec<_> = nodes.collect();
        self.metrics.set_node_count(nodes.len());
        self.nodes.replace(nodes);
    }
}

fn member_client(http: &HttpClient, member: &Member) -> (StorageNode, Vec<u16>) {
    (StorageNode::for_member(http, member), member.shards.clone())
}
