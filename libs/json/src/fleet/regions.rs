//! JSON types for regions and their drains.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{some, time};

/// The regions that have edges or are drained.
#[derive(Debug, Serialize, ToSchema)]
pub struct Regions {
    items: Vec<RegionStatus>,
}

/// The state of a region.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RegionStatus {
    region: String,
    /// State of the region:
    ///
    /// - `serving`: at least one edge is live and not cordoned.
    /// - `drained`: an operator has taken the region out of DNS.
    /// - `unavailable`: the region is not drained, but has no serving edge.
    #[schema(example = "serving")]
    state: String,
    /// Number of edges, including unreachable ones.
    edges: u32,
    /// Number of edges that are live and not cordoned.
    serving_edges: u32,
    /// Number of edges that are connected to this control plane, and therefore receive drains from it.
    connected_edges: u32,
    /// Reason for the drain. Null if the region is not drained, or no reason was given.
    drain_reason: Option<String>,
    /// Name of the API key that drained the region. Null if the region is not drained.
    drained_by: Option<String>,
    /// Start of the drain. Null if the region is not drained.
    #[schema(format = DateTime)]
    drained_at: Option<String>,
}

/// Options for draining a region.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct DrainOptions {
    /// Reason to record. If empty, a drained region keeps its earlier reason.
    #[schema(example = "cluster upgrade")]
    pub reason: String,
    /// Drain the region even if no other region is serving, or if it has no edges yet.
    pub force: bool,
}

impl From<admin::ListRegionsResponse> for Regions {
    fn from(response: admin::ListRegionsResponse) -> Self {
        Self { items: response.regions.into_iter().map(RegionStatus::from).collect() }
    }
}

impl From<admin::RegionStatus> for RegionStatus {
    fn from(status: admin::RegionStatus) -> Self {
        Self {
            region: status.region,
            state: status.state,
            edges: status.edges,
            serving_edges: status.serving_edges,
            connected_edges: status.connected_edges,
            drain_reason: some(status.drain_reason),
            drained_by: some(status.drained_by),
            drained_at: time(status.drained_at_ms),
        }
    }
}
