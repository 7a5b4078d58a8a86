//! What nodes hold of an id.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::{admin::v1 as admin, edge::v1 as edge};

use super::{position, some, time, word};

/// The cache status of a blob.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Blob {
    id: String,
    blocked: bool,
    pinned: bool,
    /// Size in bytes, if any node knows it.
    length: Option<u64>,
    content_type: Option<String>,
    /// Strongest verification level on any node: "full", "attested" or "origin".
    verified: Option<String>,
    /// Regions where the blob is cached in memory or in Redis.
    regions: Vec<String>,
}

/// The cache status of a blob on every live node.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Explanation {
    id: String,
    blocked: bool,
    pinned: bool,
    nodes: Vec<NodeHolding>,
}

/// One node's report on a blob.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct NodeHolding {
    node: String,
    region: String,
    holding: Option<Holding>,
    /// Reason why the node returned no cache status.
    unanswered: Option<String>,
    /// Status of the blob's pin on this node.
    pin: Option<PinState>,
}

/// The cache status of a blob on one node.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Holding {
    blocked: bool,
    pinned: bool,
    /// Cache tier that has the blob: "memory", "redis" or "filling" (being fetched). Null if the blob is not cached.
    tier: Option<String>,
    length: u64,
    /// Verification level of the cached content: "full", "attested" or "origin".
    verified: Option<String>,
    content_type: Option<String>,
    /// The node's event log position at the time it fetched the content.
    token: Option<String>,
    /// Log position of the latest purge that covers the blob.
    removed: Option<String>,
    /// Time when the content was fetched from its origin.
    #[schema(format = DateTime)]
    inserted_at: Option<String>,
    /// Latest event log position that the node has applied.
    applied: Option<String>,
}

/// The status of a pin on one node.
#[derive(Debug, Serialize, ToSchema)]
struct PinState {
    /// Pin state on the node: "filling", "held", "over_budget" or "failed".
    keeping: String,
    reason: Option<String>,
}

impl From<admin::ExplainResponse> for Explanation {
    fn from(response: admin::ExplainResponse) -> Self {
        let nodes = response.nodes.into_iter().map(NodeHolding::from).collect();
        Self { id: response.id, blocked: response.blocked, pinned: response.pinned, nodes }
    }
}

impl From<admin::NodeHolding> for NodeHolding {
    fn from(node: admin::NodeHolding) -> Self {
        let pin = |pin: edge::PinState| PinState {
            keeping: word(pin.keeping().as_str_name(), "KEEPING_"),
            reason: some(pin.reason),
        };
        Self {
            node: node.node,
            region: node.region,
            holding: node.holding.map(Holding::from),
            unanswered: some(node.unanswered),
            pin: node.pin.map(pin),
        }
    }
}

impl From<edge::Holding> for Holding {
    fn from(holding: edge::Holding) -> Self {
        Self {
            blocked: holding.blocked,
            pinned: holding.pinned,
            tier: some(holding.tier),
            length: holding.length,
            verified: some(holding.verified),
            content_type: some(holding.content_type),
            token: position(holding.token),
            removed: position(holding.removed),
            inserted_at: time(holding.inserted_at_ms),
            applied: position(holding.applied),
        }
    }
}

impl From<admin::ExplainResponse> for Blob {
    fn from(response: admin::ExplainResponse) -> Self {
        /// The better comes first.
        const LEVELS: [&str; 3] = ["full", "attested", "origin"];
        let admin::ExplainResponse { id, blocked, pinned, nodes } = response;
        let held = |tier: &str| matches!(tier, "memory" | "redis");
        let holdings =
            || nodes.iter().filter_map(|node| node.holding.as_ref().map(|it| (node, it)));
        let there = || holdings().filter(|(_, holding)| held(&holding.tier));
        let mut regions: Vec<String> = there().map(|(node, _)| node.region.clone()).collect();
        regions.sort();
        regions.dedup();
        let has = |level: &&str| there().any(|(_, holding)| holding.verified == **level);
        Self {
            length: there().map(|(_, holding)| holding.length).find(|length| *length > 0),
            content_type: there().find_map(|(_, holding)| some(holding.content_type.clone())),
            verified: LEVELS.iter().find(|level| has(level)).map(|level| (*level).to_owned()),
            id,
            blocked,
            pinned,
            regions,
        }
    }
}
