//! JSON types for the cache status of a blob.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::{admin::v1 as admin, edge::v1 as edge};

use crate::{position, some, time, word};

/// The cache status of a blob.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Blob {
    id: String,
    blocked: bool,
    pinned: bool,
    /// Size of the blob in bytes, or null if no edge has reported a size.
    length: Option<u64>,
    content_type: Option<String>,
    /// The strongest integrity check that any edge reports for the blob:
    ///
    /// - `full`: the edge itself verified the content against the blob ID.
    /// - `attested`: the edge relies on another edge that verified the content.
    /// - `origin`: the content came from an origin and was not verified.
    verified: Option<String>,
    /// Regions where the blob is cached in memory, on disk or in Redis.
    regions: Vec<String>,
}

/// The cache status of a blob on every live edge.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Explanation {
    id: String,
    blocked: bool,
    pinned: bool,
    nodes: Vec<NodeHolding>,
    /// Whether the request had the URL of a site or of the S3 API. An ID or a vault name in its path was then ignored. Omitted if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    resolved_by_host: bool,
    /// The error code that the URL returns because of a suspension or a traffic cap. Omitted if there is none.
    #[serde(skip_serializing_if = "String::is_empty")]
    restriction: String,
    /// The deployment's public URL (`cdn.public_url`). Omitted if it is not set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    public_url: Option<String>,
    /// True if an edge rejects the blob URL because of `content.only`. Omitted otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    blob_url_rejected: bool,
}

/// The cache and pin status of a blob, as reported by one edge.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct NodeHolding {
    node: String,
    region: String,
    holding: Option<Holding>,
    /// Reason why the edge returned no cache status.
    unanswered: Option<String>,
    /// Progress of this edge in caching the blob, if the blob is pinned.
    pin: Option<PinState>,
}

/// The cache status of a blob on one edge.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Holding {
    blocked: bool,
    pinned: bool,
    /// Cache tier that has the blob: "memory", "disk", "redis" or "filling" (being fetched). Null if the blob is not
    /// cached.
    tier: Option<String>,
    /// Whether the disk cache holds only some ranges of the blob. `length` is still the size of the whole blob.
    partial: bool,
    length: u64,
    /// How the edge checked the integrity of its cached copy:
    ///
    /// - `full`: the edge itself verified the content against the blob ID.
    /// - `attested`: the edge relies on another edge that verified the content.
    /// - `origin`: the content came from an origin and was not verified.
    verified: Option<String>,
    content_type: Option<String>,
    /// The edge's position in the event log (the ordered record of purges and other changes) when it fetched the blob.
    token: Option<String>,
    /// Position in the event log of the most recent purge that applies to this blob.
    removed: Option<String>,
    /// Time when the content was fetched from its origin.
    #[schema(format = DateTime)]
    inserted_at: Option<String>,
    /// Log position of the latest change, such as a purge, that the edge has applied.
    applied: Option<String>,
}

/// The status of a pin on one edge.
#[derive(Debug, Serialize, ToSchema)]
struct PinState {
    /// State of the pinned blob on this edge:
    ///
    /// - `filling`: the edge is fetching the blob.
    /// - `held`: the edge has the blob in memory or on disk.
    /// - `over_budget`: the blob does not fit in the capacity reserved for pins.
    /// - `failed`: the edge could not fetch the blob.
    keeping: String,
    reason: Option<String>,
}

impl From<admin::ExplainResponse> for Explanation {
    fn from(response: admin::ExplainResponse) -> Self {
        let nodes = response.nodes.into_iter().map(NodeHolding::from).collect();
        Self {
            id: response.id,
            blocked: response.blocked,
            pinned: response.pinned,
            resolved_by_host: response.resolved_by_host,
            restriction: response.restriction,
            public_url: some(response.public_url),
            blob_url_rejected: response.blob_url_rejected,
            nodes,
        }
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
            partial: holding.partial,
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
        let admin::ExplainResponse { id, blocked, pinned, nodes, .. } = response;
        let held = |tier: &str| matches!(tier, "memory" | "disk" | "redis");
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
