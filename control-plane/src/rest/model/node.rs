//! Nodes, and the control plane itself.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use super::{analytics::NodeLoad, position, some};

/// All known nodes.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Nodes {
    /// Latest position in the event log.
    head: Option<String>,
    items: Vec<Node>,
}

/// An edge node.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Node {
    node: String,
    region: String,
    version: String,
    /// Public URL at which viewers reach the node.
    edge_url: String,
    /// Latest event log position that the node has applied.
    applied: Option<String>,
    /// Node state: "live", "unconfirmed", "fenced" or "lost".
    #[schema(example = "live")]
    state: String,
    /// Milliseconds since the node last confirmed that it was up to date with the event log.
    confirmed_ago_ms: u64,
    /// Whether the node is connected to this control plane.
    has_session: bool,
    /// Whether the node stops serving when it cannot confirm in time that it is up to date with the event log.
    strict: bool,
    /// Whether the node is cordoned, so that it receives no new traffic.
    cordoned: bool,
    /// Reason why the node is cordoned. Null if it is not cordoned.
    cordon_reason: Option<String>,
    /// Resource usage of the node. Null if the node has not reported any in the last three seconds.
    load: Option<NodeLoad>,
}

/// The status of the control plane.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Status {
    version: String,
    /// Latest position in the event log.
    head: Option<String>,
    /// Sequence number of the oldest event that can be replayed.
    floor_seq: u64,
    nodes_live: u64,
    /// The list of Walrus storage nodes that is sent to edges. Omitted if no list is sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    committee: Option<Committee>,
    /// Number of blobs that connected edges have verified against storage node hashes since they started.
    checks_by_proof: u64,
    /// Number of blobs that connected edges have verified by recomputing the blob ID, which is about 100 times slower
    /// for small blobs.
    checks_by_id: u64,
}

/// The Walrus storage nodes whose hashes edges use to verify blobs.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Committee {
    /// Current Walrus epoch. 0 if unknown.
    epoch: u32,
    /// Number of storage nodes that edges can query. 0 if the list has never been loaded.
    nodes: u64,
    /// Number of storage nodes that were skipped because their details are invalid.
    left_out: u64,
    /// Milliseconds since the storage node list was fetched, or since its file was written.
    age_ms: u64,
    /// Reason why the last attempt to load the storage node list failed. Empty if it succeeded.
    problem: String,
}

/// The health of the control plane.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct Health {
    /// Health status: "serving", or "draining" during shutdown.
    #[schema(example = "serving")]
    pub(in crate::rest) status: &'static str,
    pub(in crate::rest) version: &'static str,
}

impl From<admin::Node> for Node {
    fn from(node: admin::Node) -> Self {
        Self {
            node: node.node,
            region: node.region,
            version: node.version,
            edge_url: node.edge_url,
            applied: position(node.applied),
            state: node.state,
            confirmed_ago_ms: node.confirmed_ago_ms,
            has_session: node.has_session,
            strict: node.strict,
            cordoned: node.cordoned,
            cordon_reason: some(node.cordon_reason),
            load: node.load.map(NodeLoad::from),
        }
    }
}

impl From<admin::ListNodesResponse> for Nodes {
    fn from(list: admin::ListNodesResponse) -> Self {
        Self { head: position(list.head), items: list.nodes.into_iter().map(Node::from).collect() }
    }
}

impl From<admin::GetStatusResponse> for Status {
    fn from(status: admin::GetStatusResponse) -> Self {
        Self {
            version: status.version,
            head: position(status.head),
            floor_seq: status.floor_seq,
            nodes_live: status.nodes_live,
            committee: status.committee.map(|it| Committee {
                epoch: it.epoch,
                nodes: it.nodes,
                left_out: it.left_out,
                age_ms: it.age_ms,
                problem: it.problem,
            }),
            checks_by_proof: status.checks_by_proof,
            checks_by_id: status.checks_by_id,
        }
    }
}
