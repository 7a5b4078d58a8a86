//! JSON types for the keep-warm setting of a vault or site, and its progress.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::word;

/// The regions in which edges keep a vault on disk.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct KeepWarmSetting {
    /// Whether to keep the vault warm. If null or omitted, a site follows the operator's `sites.keep_warm`, and other
    /// vaults are not warm.
    #[schema(example = true)]
    enabled: Option<bool>,
    /// Up to 100 regions in which to keep the vault warm. Requires `enabled`. Default: all regions.
    regions: Vec<String>,
}

/// The keep-warm setting of a vault, and its progress.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeepWarmStatus {
    /// Whether the vault is kept warm.
    enabled: bool,
    /// The chosen regions. Empty for all regions, including those that are added later.
    regions: Vec<String>,
    /// Whether the vault has no setting of its own.
    is_default: bool,
    /// The owner (tenant) whose allowance applies.
    owner: String,
    /// The bytes that the owner may keep warm in each region.
    allowance_bytes: u64,
    /// The part of the allowance that all of the owner's vaults use.
    used_bytes: u64,
    /// The progress in each region that should hold the vault.
    progress: Vec<WarmRegion>,
    /// An opaque number that changes with the vault's own setting, but not with progress. The ETag of revision 7 is `"r7"`.
    revision: u64,
}

/// The part of a vault that one region holds.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct WarmRegion {
    region: String,
    /// The share of the vault that is warm, from 0 to 1.
    warm_share: f64,
    /// The size of the warm content. A quilt counts with its whole size.
    warm_bytes: u64,
    /// The reasons why the rest is not warm. Empty if the whole vault is warm.
    cold: Vec<ColdContent>,
}

/// Content that is not warm in a region for one reason.
#[derive(Debug, Serialize, ToSchema)]
struct ColdContent {
    /// `pending`, `over_allowance`, `no_disk`, `disk_full`, `fetching`, `fetch_failed`, `blocked`, `names_not_loaded`,
    /// `edge_too_old`, `unknown_region` or `storage_failing`. Later versions may add reasons.
    reason: String,
    /// The size of the affected content. 0 if unknown.
    bytes: u64,
    /// A human-readable cause, with the next step if there is one.
    message: String,
}

impl KeepWarmSetting {
    /// Converts to the gRPC request for `vault`, conditional on `revisions`.
    pub fn into_request(self, vault: String, revisions: Vec<u64>) -> admin::SetKeepWarmRequest {
        admin::SetKeepWarmRequest { vault, enabled: self.enabled, regions: self.regions, revisions }
    }
}

impl From<admin::KeepWarmStatus> for KeepWarmStatus {
    fn from(status: admin::KeepWarmStatus) -> Self {
        Self {
            enabled: status.enabled,
            regions: status.regions,
            is_default: status.is_default,
            owner: status.owner,
            allowance_bytes: status.allowance_bytes,
            used_bytes: status.used_bytes,
            revision: status.revision,
            progress: status.progress.into_iter().map(Into::into).collect(),
        }
    }
}

impl From<admin::WarmRegion> for WarmRegion {
    fn from(progress: admin::WarmRegion) -> Self {
        Self {
            region: progress.region,
            warm_share: progress.warm_share,
            warm_bytes: progress.warm_bytes,
            cold: progress.cold.into_iter().map(Into::into).collect(),
        }
    }
}

impl From<admin::ColdContent> for ColdContent {
    fn from(cold: admin::ColdContent) -> Self {
        let reason = word(cold.reason().as_str_name(), "COLD_REASON_");
        Self { reason, bytes: cold.bytes, message: cold.message }
    }
}
