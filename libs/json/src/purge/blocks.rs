//! JSON types for blocked content.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{some, time};

/// A blocked content ID.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Block {
    /// ID of the blocked content. For IPFS content, this field is an internal ID, so use `cid` to identify the content.
    id: String,
    /// IPFS content identifier (CID) of the blocked content, if the content is from IPFS.
    #[schema(example = "bafkreiguaique6a6jkf4ixouilf3rix5nidkp2ttqjmcge2dbzjb5qheaq")]
    cid: Option<String>,
    reason: Option<String>,
    by: String,
    #[schema(format = DateTime)]
    blocked_at: Option<String>,
}

/// Options for a new block.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase", default)]
pub struct NewBlock {
    /// Reason to show in the list of blocked content.
    #[schema(example = "court order 2026/117")]
    pub reason: String,
}

impl From<admin::BlockedId> for Block {
    fn from(block: admin::BlockedId) -> Self {
        Self {
            id: block.id,
            cid: some(block.cid),
            reason: some(block.reason),
            by: block.by,
            blocked_at: time(block.blocked_at_ms),
        }
    }
}
